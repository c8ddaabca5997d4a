// What a friend sees after opening the link: an invitation with one button, then the progress.
import { bytes, count, loss } from '../../../views/format/numbers.js'
import { Facts } from '../../../views/web/browser/facts.js'
import type { InvitedRun } from '../messages.js'
import { isActive, peerName, type Visit } from './visit.js'

interface AppProps {
  readonly visit: Visit
  readonly train: (name: string) => void
  readonly stop: () => void
  readonly again: () => void
  /** Changes how much of the machine's time is used. */
  readonly take: (of: Partial<Pick<Visit, 'isEasy' | 'isPaused'>>) => void
  /** Has the model continue a text, or answer it. */
  readonly write: (prompt: string) => void
  readonly save: () => void
}

export function App({ visit, train, stop, again, take, write, save }: AppProps) {
  const { stage, run, why, name } = visit
  return (
    <>
      <header>
        <h1>{run === null ? 'skein' : `skein: ${run.name}`}</h1>
        {run !== null && (
          <p>
            run {run.run.slice(0, 8)}, {count(run.parameters)} parameters{run.base !== null && ' in adapters'}
          </p>
        )}
      </header>
      <section>
        {stage === 'looking' && <p role="status">Looking for the run…</p>}
        {stage === 'invited' && run !== null && <Invitation {...{ run, name, train }} />}
        {isActive(visit) && <Training {...{ visit, stop, take }} />}
        {stage === 'finished' && <p role="status">The run is over. Thank you for {given(visit)}.</p>}
        {stage === 'stopped' && (
          <p role="status">
            Stopped after {given(visit)}.{visit.rounds > 0 && ' Your contributions stay in the model.'}
          </p>
        )}
        {(stage === 'failed' || stage === 'turned-away') && (
          <p role="alert" class="bad">
            {why}
          </p>
        )}
        {['stopped', 'failed', 'turned-away'].includes(stage) && (
          <button type="button" onClick={again}>
            Try again
          </button>
        )}
      </section>
      {visit.version > 0 && <Model {...{ visit, write, save }} />}
    </>
  )
}

function Model({
  visit: { run, text, version, stage },
  write,
  save,
}: Pick<AppProps, 'visit' | 'write' | 'save'>) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    write(String(new FormData(event.currentTarget as HTMLFormElement).get('prompt')))
  }
  return (
    <section>
      <h2>
        {stage === 'finished' ? 'The final model' : 'The model so far'}, version {version}
      </h2>
      {run?.writes && (
        <form onSubmit={submit}>
          <label>
            {run.answers ? 'Question for the model' : 'Text for the model to continue'}
            <input
              name="prompt"
              defaultValue={run.answers ? 'Who flies south?' : 'Once upon a time'}
              required
            />
          </label>
          <button type="submit" disabled={text !== null && !text.isWhole}>
            {run.answers ? 'Ask' : 'Write'}
          </button>
        </form>
      )}
      <button type="button" class="quiet" onClick={save}>
        Save the model
      </button>
      {text !== null && (
        <blockquote aria-live="polite">
          <b>{text.prompt}</b>
          {run?.answers && <br />}
          {text.text}
        </blockquote>
      )}
      {text?.failure !== undefined && (
        <p role="alert" class="bad">
          {text.failure}
        </p>
      )}
    </section>
  )
}

const given = ({ steps, rounds }: Visit): string =>
  `${count(steps)} ${steps === 1 ? 'step' : 'steps'} in ${rounds} ${rounds === 1 ? 'round' : 'rounds'}`

interface InvitationProps {
  readonly run: InvitedRun
  readonly name: string
  readonly train: (name: string) => void
}

/** Rounds of this tab, out of those of all peers since it joined. */
const ofAll = ({ rounds, standing, since }: Visit): string =>
  standing === null || since === null
    ? count(rounds)
    : `${count(rounds)} of ${count(Math.max(rounds, standing.version - since))}`

function Invitation({ run, name, train }: InvitationProps) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    train(peerName(String(new FormData(event.currentTarget as HTMLFormElement).get('name'))))
  }
  return (
    <>
      <h2>Several machines are training a language model together. Yours can help.</h2>
      <p>
        This tab downloads {bytes(run.bytes)}. Then it computes until the run is over or you stop it, on the
        graphics card if the browser allows that. You can leave it in the background. Nothing is installed,
        and none of your files are read. The other machines will see your network address.
      </p>
      {run.base !== null && (
        <p>
          {run.base.isKept
            ? `This browser has the base model (${bytes(run.base.bytes)}) from an earlier visit.`
            : `The download includes the base model (${bytes(run.base.bytes)}), which this browser keeps for your next visit.`}
        </p>
      )}
      <form onSubmit={submit}>
        <label>
          Your name for the others, in Latin letters or digits
          <input
            name="name"
            defaultValue={name}
            required
            onInput={({ currentTarget: input }) =>
              input.setCustomValidity(peerName(input.value) === '' ? 'Use Latin letters or digits.' : '')
            }
          />
        </label>
        <button type="submit">Train with us</button>
      </form>
    </>
  )
}

/** A step over a base may take many seconds. */
const digitsOf = (speed: number): number => (speed < 1 ? 2 : speed < 10 ? 1 : 0)

const phaseWords: Readonly<Record<string, string>> = {
  idle: ', and waits for its next round',
  fetching: ', and fetches their latest model',
  offering: ', and sends them its result',
}

function Training({ visit, stop, take }: Pick<AppProps, 'visit' | 'stop' | 'take'>) {
  const { stage, engine, download, stepsPerSecond, standing, doing, warning, isPaused, reachesLeader } = visit
  const facts: readonly (readonly [string, string])[] = [
    [
      'steps/s',
      isPaused || !reachesLeader
        ? '0'
        : stepsPerSecond === null
          ? '…'
          : stepsPerSecond.toFixed(digitsOf(stepsPerSecond)),
    ],
    ['steps contributed', count(visit.steps)],
    ['rounds contributed', ofAll(visit)],
    ['loss', visit.loss === null ? '…' : loss(visit.loss)],
  ]
  const others = standing?.members.filter(({ present }) => present).map(({ name }) => name) ?? []
  return (
    <>
      {/* The controls come first, so that they do not move when the content below changes. */}
      <label>
        <input type="checkbox" checked={visit.isEasy} onChange={() => take({ isEasy: !visit.isEasy })} /> Go
        easy on this machine: compute only half of the time, as on battery
      </label>
      <button type="button" onClick={() => take({ isPaused: !isPaused })}>
        {isPaused ? 'Resume' : 'Pause'}
      </button>{' '}
      <button type="button" class="quiet" onClick={stop}>
        Stop
      </button>
      {stage === 'loading' ? (
        <>
          <p role="status">
            {download === null
              ? 'Preparing the dataset and the engine…'
              : `Downloading ${download.what}: ${bytes(download.bytes)} of ${bytes(download.total)}…`}
          </p>
          {download === null ? (
            <progress key="waiting" aria-label="loading" />
          ) : (
            <progress value={download.bytes} max={download.total} aria-label="loading" />
          )}
        </>
      ) : (
        <>
          <p role="status">
            {!reachesLeader
              ? 'Waiting for the run, which may be stopped. This tab goes on by itself when it is back.'
              : isPaused
                ? 'Paused. This machine computes nothing, and the others continue without it.'
                : `This machine is training with the others${phaseWords[doing] ?? ''}.`}
          </p>
          <Facts all={facts} />
          {engine !== null && (
            <p>
              Engine {engine.name}
              {engine.threads > 1 && `, ${engine.threads} threads`}: {engine.reason}.
            </p>
          )}
          {reachesLeader && others.length > 0 && <p>Peers in the run: {others.join(', ')}.</p>}
        </>
      )}
      {reachesLeader && warning !== null && <p class="bad">{warning}</p>}
    </>
  )
}
