__turbopack_load_page_chunks__("/", [
  "static/chunks/1lkybn78stwpv.js",
  "static/chunks/2v9l0jzfoawnb.js",
  "static/chunks/3k3-4uwvb1qx7.js",
  "static/chunks/turbopack-2ameom4nyquvh.js"
])
