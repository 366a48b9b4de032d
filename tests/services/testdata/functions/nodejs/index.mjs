/**
 * The Node.js function of the long tests.
 * @param {{method: string, body: string}} event
 */
export async function handler(event) {
  return { status: 201, body: { method: event.method, body: event.body } };
}
