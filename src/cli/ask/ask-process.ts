// The process that answers the live page's questions. It ends when its parent disconnects.

import '../../base/node/no-debugger.js'
import { writeFile } from 'node:fs'
import type { AnswerPart } from '../../views/questions.js'
import { Answerer } from './answerer.js'

// If memory runs out, Linux should end this process and not a peer.
if (process.platform === 'linux') writeFile('/proc/self/oom_score_adj', '1000', () => {})

const answerer = new Answerer(JSON.parse(process.argv[2]))
const send = (message: AnswerPart | 'done') => void process.send?.(message, undefined, undefined, () => {})

process.on('message', (question: string) => void answerer.answer(question, send).then(() => send('done')))
process.on('disconnect', () => void answerer.close().finally(() => process.exit()))
