// Swarm files: defaults, and a helpful message for every mistake.
import assert from 'node:assert/strict'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { problemsWith, small } from './swarm-files.js'

describe('A swarm file', () => {
  it('gets the defaults of the schema for keys that it omits', () => {
    const swarm = parseSwarmFile(small, 'test.yaml')
    assert.equal(swarm.run.model.preset, 'mini')
    assert.equal(swarm.run.outer.bufferSize, 4)
    assert.deepEqual(swarm.run.stop, { versions: 48 })
    assert.equal(swarm.peers[1].slowdown, 1)
  })

  it('is refused with line and column when it is not YAML', () => {
    assert.match(problemsWith('name: x\npeers: [1'), /test\.yaml has a problem:\n {2}line 2, column \d+: /)
  })

  it('is refused with the line and column of an alias without an anchor', () => {
    const text = `${small}run: { seed: *lucky, localSteps: &lucky 7 }\n`
    assert.match(
      problemsWith(text),
      /line 8, column 14: \*lucky refers to a value marked &lucky, but there is none above it/,
    )
    const sound = parseSwarmFile(`${small}run: { seed: &lucky 7, localSteps: *lucky }\n`, 'test.yaml')
    assert.equal(sound.run.localSteps, 7)
  })

  it('is refused when a key is written twice', () => {
    assert.match(problemsWith(`${small}name: again\n`), /line 8.*unique/)
  })

  it('is refused when it is empty or has no keys', () => {
    assert.match(problemsWith('# nothing\n'), /the file is empty/)
    assert.match(problemsWith('- a\n'), /must consist of keys and values/)
  })

  const mistakes: readonly [string, string, RegExp][] = [
    [
      'a mistyped key',
      'run: { localStep: 3 }',
      /line 8: unknown key run\.localStep; did you mean run\.localSteps\?/,
    ],
    [
      'a mistyped key three levels down',
      'run:\n  outer:\n    learningRat: 0.3',
      /line 10: unknown key run\.outer\.learningRat; did you mean run\.outer\.learningRate\?/,
    ],
    [
      'a key in the wrong place',
      'localSteps: 3',
      /unknown key localSteps; that key belongs at run\.localSteps/,
    ],
    ['a key that resembles no other', 'zebra: 3', /unknown key zebra; valid here: name, run, clusters/],
    [
      'a mistyped codec',
      'run: { compression: { codec: int-8 } }',
      /run\.compression\.codec must be one of fp32, bf16, int8, int4, int2, topk, auto, not "int-8"/,
    ],
    [
      'a density for a codec that sends everything',
      'run: { compression: { codec: int8, density: 0.1 } }',
      /run\.compression\.density only applies to topk and auto, but run\.compression\.codec is int8/,
    ],
    [
      'a coded downlink with rounds in advance',
      'run: { compression: { downlink: int4 }, roundsAhead: 1 }',
      /run\.compression\.downlink: int4 cannot be combined with run\.roundsAhead: 1/,
    ],
    [
      'what to write in place of a hierarchy',
      'run: { hierarchy: { contributions: 6 } }',
      /line 8: unknown key run\.hierarchy; .*remove it and set run\.outer\.aggregate: true/,
    ],
    [
      'Muon for a model without blocks',
      'run: { model: { kind: mlp }, inner: { method: muon } }',
      /run\.inner\.method: muon .* run\.model\.kind: mlp, because .* gpt or llama/,
    ],
    [
      'several local steps for workers that send gradients',
      'run: { inner: { method: gradient } }',
      /run\.localSteps is 30, but run\.inner\.method: gradient sends the gradient of one batch; set it to 1/,
    ],
    [
      'an outer learning rate for gradients, which use the schedule',
      'run: { localSteps: 1, inner: { method: gradient }, outer: { method: adamw, learningRate: 0.1 } }',
      /run\.outer\.learningRate is 0\.1, but .* applies at the learning rate of run\.inner; remove it/,
    ],
    [
      'pulls for workers that send gradients',
      'run: { localSteps: 1, inner: { method: gradient, pull: {} } }',
      /line 8.*run\.inner\.pull .* workers take no local steps/,
    ],
    [
      'rounds ahead for workers that send gradients',
      'run: { localSteps: 1, roundsAhead: 2, inner: { method: gradient } }',
      /run\.roundsAhead: 2 .* workers take no local steps/,
    ],
    [
      'zero fragments',
      'run: { fragments: { count: 0 } }',
      /run\.fragments\.count must be more than 0, not 0/,
    ],
    [
      'a density of zero',
      'run: { compression: { codec: topk, density: 0 } }',
      /run\.compression\.density must be more than 0, not 0/,
    ],
    ['text instead of a number', 'run: { localSteps: many }', /run\.localSteps must be a number, not "many"/],
    ['NaN', 'run: { inner: { clip: .nan } }', /run\.inner\.clip must be a number, not NaN/],
    ['an infinite number', 'run: { inner: { clip: .inf } }', /clip must be a number, not Infinity/],
    [
      'a fraction instead of a whole number',
      'run: { localSteps: 1.5 }',
      /run\.localSteps must be a whole number, not 1\.5/,
    ],
    ['a number that is too small', 'run: { localSteps: 0 }', /run\.localSteps must be more than 0, not 0/],
    [
      'a number that is too large',
      'run: { outer: { momentum: 1 } }',
      /run\.outer\.momentum must be less than 1, not 1/,
    ],
    [
      'a mistyped choice',
      'run: { model: { preset: mimi } }',
      /one of nano, mini, .* not "mimi" \(did you mean mini\?\)/,
    ],
    [
      'a preset for another kind of model',
      'run: { model: { kind: resnet, preset: paper-20m } }',
      /line 8: run\.model\.preset paper-20m is not available for run\.model\.kind: resnet; choose one of nano, mini, micro/,
    ],
    [
      'a preset that the default kind does not have',
      'run: { model: { preset: paper-33m } }',
      /run\.model\.preset paper-33m is not available for run\.model\.kind: gpt/,
    ],
    [
      'a size that the kind of model does not have',
      'run: { model: { kind: mlp, width: 8, heads: 2 } }',
      /run\.model\.heads does not apply to run\.model\.kind: mlp; remove it/,
    ],
    [
      'heads that do not divide the width',
      'run:\n  model:\n    preset: nano\n    heads: 3',
      /line 11: run\.model: 3 heads do not evenly divide the width of 32; .* or set run\.model\.headSize/,
    ],
    [
      'a value that matches no alternative',
      'run: { grace: soon }',
      /run\.grace must be auto, all or a number, not "soon"/,
    ],
    [
      'a mistyped outer method',
      'run: { outer: { method: nestrov } }',
      /run\.outer\.method must be one of .*, not "nestrov" \(did you mean nesterov\?\)/,
    ],
    [
      'invalid options for the outer method',
      'run: { outer: { bufferSize: 4, activation: 0.3 } }',
      /line 8: run\.outer: activation \(c\) is 0\.3, but Alg\. 3 requires a value between 0 and 1\/N = 0\.25/,
    ],
    [
      'an outer method without an option that it requires',
      'run: { outer: { method: adam } }',
      /run\.outer\.learningRate is missing: the default of 0\.7 does not suit adam; set a value/,
    ],
    [
      'delay compensation combined with fragments',
      'run: { outer: { compensation: 1 }, fragments: { count: 2 } }',
      /run\.outer\.compensation: 1 cannot be combined with run\.fragments, because rounds do not start from/,
    ],
    [
      'rounds ahead in a synchronous run',
      'run: { grace: all, roundsAhead: 1 }',
      /run\.roundsAhead: 1 cannot be combined with run\.grace: all, because every worker waits for the others/,
    ],
    ['a key without a value', 'run:', /run has no value; give a group of keys or remove the key/],
    [
      'no stop rule',
      'run: { stop: {} }',
      /run\.stop sets no limit; set at least one of versions, steps, tokens/,
    ],
    [
      'an unknown validator',
      'run: { validation: { by: nobody } }',
      /run\.validation\.by nobody is not one of the peers \(one, two\)/,
    ],
    ['more replicas than peers', 'run: { replicas: 3 }', /run\.replicas is 3, but the file lists 2 peers/],
    [
      'fewer shards than peers',
      'run: { recipe: off, data: { shards: 1 } }',
      /run\.data\.shards is 1, but the file lists 2 peers/,
    ],
    [
      'a link to an unknown cluster',
      'links: [{ between: [a, c], bytesPerSecond: 9 }]',
      /links\.0\.between names c, which is not one of the clusters/,
    ],
    [
      'a link from a cluster to itself',
      'links: [{ between: [a, a], bytesPerSecond: 9 }]',
      /links\.0\.between joins a to itself; for links inside a cluster, write within: a/,
    ],
    [
      'a line for each cluster that names two',
      'links: [{ between: [a, b], perCluster: true, bytesPerSecond: 9 }]',
      /links\.0\.perCluster needs `between: all`/,
    ],
    [
      'a link with only one cluster',
      'links: [{ between: [a], bytesPerSecond: 9 }]',
      /links\.0\.between must be a list of at least 2 entries or all, not \["a"\]/,
    ],
    [
      'an empty text',
      'run: { data: { column: "" } }',
      /run\.data\.column must have at least 1 character, not ""/,
    ],
    [
      'a link without clusters',
      'links: [{ bytesPerSecond: 9 }]',
      /links\.0 needs either `between`.* or `within`/,
    ],
    [
      'a device whose steps take no time',
      'devices: { secondsPerStep: [1, 0] }',
      /devices\.secondsPerStep\.1 must be from 0\.000001 to 86400, not 0$/m,
    ],
    [
      'a device that never finishes a step',
      'devices: { secondsPerStep: [1e300] }',
      /line 8: devices\.secondsPerStep\.0 must be .*, not 1e\+300; the unit is seconds, not milliseconds/,
    ],
    [
      'devices of which some never finish a step',
      'devices: { secondsPerStep: { median: 1, spread: 1000 } }',
      /devices\.secondsPerStep\.spread must be at most 3, not 1000/,
    ],
    [
      'a device that practically stops',
      'devices: { changes: [{ atMinutes: 1, peer: 0, factor: 1e9 }] }',
      /devices\.changes\.0\.factor must be at most 1000, not 1000000000/,
    ],
    [
      'a link that transmits practically nothing',
      'links: [{ between: [a, b], bytesPerSecond: 1e-9, latencyMs: 1e9 }]',
      /bytesPerSecond must be at least 1, not 1e-9\n.*latencyMs must be .*, not 1000000000; the unit is milliseconds/,
    ],
    [
      'different numbers of devices and peers',
      'devices: { count: 3 }',
      /devices\.count is 3, but the file lists 2 peers; remove one of them/,
    ],
    [
      'a change to a device that does not exist',
      'devices: { changes: [{ atMinutes: 1, peer: 2, factor: 3 }] }',
      /devices\.changes\.0\.peer is 2, but the file lists 2 peers, numbered 0 to 1/,
    ],
    [
      'two links for the same pair of clusters',
      'links: [{ between: [a, b], bytesPerSecond: 9 }, { between: [b, a], bytesPerSecond: 8 }]',
      /links\.1\.between joins the same clusters as links\.0/,
    ],
  ]
  for (const [what, line, expected] of mistakes)
    it(`is refused with a message about ${what}`, () =>
      assert.match(problemsWith(`${small}${line}\n`), expected))

  it('says the same about a hierarchy in --set', () => {
    for (const set of ['run.hierarchy={}', 'run.hierarchy.contributions=2', 'run.hierarchy=null'])
      assert.match(
        problemsWith(small, [set]),
        /unknown key run\.hierarchy; .*set run\.outer\.aggregate: true/,
      )
  })

  it('is refused if peers share a name or are in unknown clusters, and names them', () => {
    const text = small.replace('two, cluster: b', 'one, cluster: c')
    assert.match(problemsWith(text), /line 7: peers\.1\.name one is already used by peers\.0/)
    assert.match(problemsWith(text), /line 7: peers\.1\.cluster c is not one of the clusters \(a, b\)/)
  })

  it('is refused if a key is missing, and names it', () => {
    assert.match(
      problemsWith('name: x\nclusters: [{ name: a }]\npeers: [{ name: p }]\n'),
      /peers\.0\.cluster is missing/,
    )
    assert.match(
      problemsWith('run: {}\n'),
      /name is missing[\s\S]*clusters is missing[\s\S]*peers is missing/,
    )
  })

  it('is refused with a list of all its problems, in the order of its lines', () => {
    const message = problemsWith(`${small}run: { localSteps: many, replicas: 9 }\nzebra: 1\n`, ['run.sed=1'])
    const places = [...message.matchAll(/^ {2}(--set|line \d+)/gm)].map((match) => match[1])
    assert.deepEqual(places, ['--set', 'line 8', 'line 8', 'line 9'])
    assert.match(message, /^test\.yaml has 4 problems/)
  })

  it('may have fewer peers than the default number of replicas', () => {
    assert.equal(parseSwarmFile(small, 'test.yaml').run.replicas, 3)
  })
})

describe('A no-break space in a swarm file', () => {
  const file = 'name: a\nclusters: [{ name: b }]\npeers:\n  - { name: c, cluster: b }\n'
  const parse = (text: string) => parseSwarmFile(text, 'a.yaml', [])

  it('is named wherever it stands for a space', () => {
    for (const { index } of file.matchAll(/ /g))
      assert.throws(
        () => parse(`${file.slice(0, index)}\u00a0${file.slice(index + 1)}`),
        /line \d, column \d+: there is a no-break space \(U\+00A0\)/,
      )
  })

  it('is not blamed in a comment', () =>
    assert.throws(() => parse(`${file}speed: 1 # so:\u00a0fast`), /has a problem/))
})
