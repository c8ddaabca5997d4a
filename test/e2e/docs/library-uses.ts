// Every library that the command loads, listed under the test of libraries.long.ts that uses it.
export const libraryUses = {
  'reads every format of documents and tables': [
    ...[
      '@uwdata/flechette',
      'iconv-lite',
      'jschardet',
      'commander',
      '@tootallnate/zstd-wasm',
      'htmlparser2',
      'hyparquet',
      'hyparquet-compressors',
    ],
    ...['dingbat-to-unicode', 'numfmt', 'papaparse', 'postal-mime', 'tinyglobby', 'unpdf', 'yauzl'],
  ],
  'downloads a dataset through a proxy': ['@huggingface/hub', 'picomatch', 'undici'],
  'suggests the key that was meant': ['fastest-levenshtein', 'yaml', 'zod'],
  'trains a tokenizer, and counts tokens with it': ['gpt-tokenizer', 'tinyqueue'],
  'chats with a model on each engine, and exports it': [
    ...[
      '@bufbuild/protobuf',
      '@huggingface/gguf',
      '@huggingface/jinja',
      '@huggingface/tokenizers',
      'onnxruntime-node',
    ],
    ...['@tensorflow/tfjs-backend-cpu', '@tensorflow/tfjs-backend-wasm', '@tensorflow/tfjs-core'],
  ],
  'looks for a router that forwards ports': ['@achingbrain/nat-port-mapper'],
  'trains in a private network, with a relay and secure WebSockets on port 443': [
    ...['@chainsafe/libp2p-gossipsub', '@libp2p/circuit-relay-v2', '@libp2p/crypto', '@libp2p/identify'],
    ...[
      '@libp2p/kad-dht',
      '@libp2p/mdns',
      '@libp2p/noise',
      '@libp2p/peer-id',
      '@libp2p/ping',
      '@libp2p/pnet',
    ],
    ...['@libp2p/tcp', '@libp2p/upnp-nat', '@libp2p/websockets', '@libp2p/yamux', '@multiformats/multiaddr'],
    ...[
      '@peculiar/x509',
      'immutable',
      'it-length-prefixed',
      'it-pipe',
      'libp2p',
      'msgpackr',
      'multicast-dns',
    ],
    ...['canonicalize', 'lru-cache', 'p-limit'],
    ...['https-proxy-agent', 'multiformats', 'pino', 'reflect-metadata', 'uint8arraylist', 'wabt', 'ws'],
  ],
  'is found by its key in a private DHT': ['@libp2p/interface', '@libp2p/utils', 'hyperdht', 'race-signal'],
  'shows a run for browsers in a terminal, as a QR code, as metrics and as plots': [
    ...['@libp2p/webrtc', '@noble/curves', '@noble/hashes', '@resvg/resvg-js', 'asciichart', 'log-update'],
    ...['node-datachannel', 'picocolors', 'prom-client', 'string-width', 'uqr', 'vega', 'vega-lite'],
  ],
} as const
