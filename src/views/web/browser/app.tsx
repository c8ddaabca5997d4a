// Layout of the page.

import type { ComponentChildren } from 'preact'
import { compared } from '../../state/answers.js'
import { Answers, Drift } from './answers.js'
import { ClusterRows } from './clusters.js'
import type { Feed } from './feed.js'
import { Head } from './head.js'
import { Homes } from './homes.js'
import { Digests, Lines } from './lines.js'
import { Losses } from './losses.js'
import { Clusters, Peers } from './peers.js'
import { Sample } from './sample.js'
import { Timeline } from './timeline.js'
import { Topology } from './topology.js'
import { Traffic } from './traffic.js'

/** Kinds of models that do not generate text. */
const kindsWithoutText: readonly string[] = ['resnet', 'mlp', 'quadratic', 'loop']

export function App({ feed }: { readonly feed: Feed }) {
  const { history, standings } = feed
  const { state, leaders, ledger, events, digests } = history
  const { config, answers, sample, isLedElsewhere, voters, clusters } = state
  // What a model writes would quote the data of a federated run.
  const writes = config?.data.at !== 'home' && !kindsWithoutText.includes(config?.model.kind ?? 'gpt')
  return (
    <>
      <Head {...feed} />
      <main>
        <Part title="Loss" width={writes ? 'two-thirds' : undefined}>
          <Losses history={history} />
        </Part>
        {writes && (
          <Part title="Samples" width="third">
            {compared(answers).length > 0 ? (
              <Answers answers={answers} config={config} />
            ) : (
              <Sample sample={sample} config={config} isLedElsewhere={isLedElsewhere} />
            )}
            <Drift drift={answers.drift} />
          </Part>
        )}
        {state.homes !== null && (
          <Part title="Sites">
            <Homes table={state.homes} />
          </Part>
        )}
        {state.byCluster.length > 1 && (
          <Part title="Clusters">
            <ClusterRows rows={state.byCluster} />
          </Part>
        )}
        <Part title="Peers">
          <Peers history={history} />
        </Part>
        {clusters.length > 0 && (
          <Part title="Clusters">
            <Clusters clusters={clusters} />
          </Part>
        )}
        <Part title="Who trains what">
          <Timeline history={history} />
        </Part>
        <div class="half">
          <Part title="Connections">
            <Topology standings={standings} state={state} />
          </Part>
          <Part title="Bytes by purpose">
            <Traffic state={state} />
          </Part>
          <Part title="Digests">
            <Digests digests={digests} />
          </Part>
        </div>
        <div class="half">
          <Part title="Leaders">
            {voters.length > 0 && <p>Voters: {voters.join(', ')}</p>}
            <Lines label="leaders" lines={leaders} />
          </Part>
          <Part title="Events">
            <Lines label="events" lines={events} />
          </Part>
          <Part title="Ledger">
            <Lines label="ledger" lines={ledger} />
          </Part>
        </div>
      </main>
    </>
  )
}

interface PartOptions {
  readonly title: string
  readonly width?: 'third' | 'two-thirds'
  readonly children: ComponentChildren
}

const Part = ({ title, width, children }: PartOptions) => (
  <section class={width} aria-label={title}>
    <h2>{title}</h2>
    {children}
  </section>
)
