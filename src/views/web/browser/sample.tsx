// A text by the model, which shows at a glance what a loss means.
import { isUnvalidated } from '../../state/held-out.js'
import type { SwarmState } from '../../state/swarm-state.js'

export const Sample = ({
  sample,
  isLedElsewhere,
  config,
}: Pick<SwarmState, 'config' | 'sample' | 'isLedElsewhere'>) =>
  sample === null ? (
    <p class="none">
      {isUnvalidated(config)
        ? 'Nothing is held out, so the run is not validated and generates no samples before its end.'
        : isLedElsewhere
          ? 'Samples appear on the machine that validates the model. To generate one here, run skein sample with the run folder.'
          : 'The first sample appears with the first validation after the start.'}
    </p>
  ) : (
    <>
      <p>
        Version {sample.version} continues the words <b>in bold</b>
      </p>
      <blockquote>
        <b>{sample.prompt}</b>
        {sample.text}
      </blockquote>
    </>
  )
