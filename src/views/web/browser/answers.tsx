// Held-out questions with the model's answers before and after training.

import { Fragment } from 'preact'
import { compared } from '../../state/answers.js'
import { isUnvalidated } from '../../state/held-out.js'
import type { SwarmState } from '../../state/swarm-state.js'

export const Answers = ({ answers, config }: Pick<SwarmState, 'answers' | 'config'>) => (
  <>
    <p>
      {isUnvalidated(config) ? 'Training' : 'Held-out'} questions
      {answers.after !== null && `, after version ${answers.after.version}`}
    </p>
    {compared(answers).map(({ question, answers: own }) => (
      <div class="answered" key={question}>
        <b>{question}</b>
        <dl>
          {own.map(([label, text]) => (
            <Fragment key={label}>
              <dt>{label}</dt>
              <dd>{text}</dd>
            </Fragment>
          ))}
        </dl>
      </div>
    ))}
  </>
)
