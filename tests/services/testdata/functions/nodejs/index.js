// The Node.js function of the long tests.
exports.handler = async (event) => ({ status: 201, headers: { "X-Path": event.path }, body: { method: event.method, body: event.body } });
