clusterId: plugins
secret: replace this example secret
storage: ./dist/file-store.js
storageOptions: { directory: .latchkey }
transport: ./dist/tls-transport.js
transportOptions: { redialMs: 100 }
nodes:
  - { id: n1, peerUrl: 'http://127.0.0.1:7401', client: { port: 7301 } }
  - { id: n2, peerUrl: 'http://127.0.0.1:7402', client: { port: 7302 } }
  - { id: n3, peerUrl: 'http://127.0.0.1:7403', client: { port: 7303 } }
