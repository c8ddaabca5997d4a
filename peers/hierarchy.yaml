# Three clusters of three peers on slow links. Each cluster sends one average: `skein up hierarchy`
name: hierarchy
run:
  model: { preset: nano }
  # A round makes three versions, one for each cluster.
  outer: { aggregate: true }
  compression: { codec: int4 }    # 4 bits per value
  startPeers: 9
  stop: { versions: 18 }
clusters:
  - name: north
  - name: south
  - name: east
links:
  - { between: [north, south], bytesPerSecond: 2500000, latencyMs: 40 }
  - { between: [north, east], bytesPerSecond: 2500000, latencyMs: 40 }
  - { between: [south, east], bytesPerSecond: 2500000, latencyMs: 40 }
peers:
  - { name: anser, cluster: north }
  - { name: anas, cluster: north }
  - { name: aythya, cluster: north }
  - { name: branta, cluster: south }
  - { name: bucephala, cluster: south }
  - { name: bubulcus, cluster: south }
  - { name: cygnus, cluster: east }
  - { name: corvus, cluster: east }
  - { name: ciconia, cluster: east }
