self.__BUILD_MANIFEST = {
  "/": [
    "static/chunks/1yqt7l2nt1yz2.js"
  ],
  "/_error": [
    "static/chunks/1yx-81e6bmqz4.js"
  ],
  "__rewrites": {
    "afterFiles": [],
    "beforeFiles": [
      {
        "source": "/__HCP_PREFIX__/ui/_next/:path+",
        "destination": "/_next/:path+"
      }
    ],
    "fallback": []
  },
  "sortedPages": [
    "/",
    "/_app",
    "/_error"
  ]
};self.__TURBOPACK_PAGE_BOOTSTRAP = {"/":{"otherChunks":["static/chunks/1lkybn78stwpv.js","static/chunks/2v9l0jzfoawnb.js","static/chunks/3k3-4uwvb1qx7.js"],"runtimeModuleIds":[10783,19675]},"/_app":{"otherChunks":["static/chunks/1g-7t00bf8la3.js","static/chunks/2v9l0jzfoawnb.js","static/chunks/3k3-4uwvb1qx7.js","static/chunks/0l4mhizcdibgr.css"],"runtimeModuleIds":[10783,68146]},"/_error":{"otherChunks":["static/chunks/2jtoqma4j-huq.js","static/chunks/2v9l0jzfoawnb.js","static/chunks/3k3-4uwvb1qx7.js"],"runtimeModuleIds":[10783,80184]}};self.__TURBOPACK_CHUNK_LOADING_GLOBAL = "TURBOPACK";self.__BUILD_MANIFEST_CB && self.__BUILD_MANIFEST_CB()