// Questions with the model's answers before and after training.

import { Fragment } from 'preact'
import { driftText } from '../../format/answers-text.js'
import { type Compared, compared, driftExample } from '../../state/answers.js'
import { isUnvalidated } from '../../state/held-out.js'
import type { SwarmState } from '../../state/swarm-state.js'

export function Answers({ answers, config, stage }: Pick<SwarmState, 'answers' | 'config' | 'stage'>) {
  return (
    <>
      <p>
        {isUnvalidated(config) ? 'Training' : 'Held-out'} questions
        {answers.after !== null && `, after version ${answers.after.version}`}
        {stage !== undefined && ' (an earlier stage may have trained on them)'}
      </p>
      {compared(answers).map((one) => (
        <Answered key={one.question} {...one} />
      ))}
    </>
  )
}

export const Drift = ({ drift }: Pick<SwarmState['answers'], 'drift'>) =>
  drift && (
    <>
      <p>Drift: {driftText(drift)}, most on this one</p>
      <Answered {...driftExample(drift)} />
    </>
  )

const Answered = ({ question, answers }: Compared) => (
  <div class="answered">
    <b>{question}</b>
    <dl>
      {answers.map(([label, text]) => (
        <Fragment key={label}>
          <dt>{label}</dt>
          <dd>{text}</dd>
        </Fragment>
      ))}
    </dl>
  </div>
)
