// Layout of the page: results first, and the protocol folded away.

import { useState } from 'preact/hooks'
import { recipeText, sharingTexts } from '../../format/recipe-text.js'
import { compared } from '../../state/answers.js'
import { knowsRounds } from '../../state/swarm-state.js'
import { Answers, Drift } from './answers.js'
import { Ask } from './ask.js'
import { ClusterRows } from './clusters.js'
import type { Feed } from './feed.js'
import { Head } from './head.js'
import { Invite } from './invite.js'
import { Digests, Lines } from './lines.js'
import { Machines } from './machines.js'
import { ownerKey } from './owner.js'
import { Part } from './part.js'
import { Peers } from './peers.js'
import { Plots } from './plots.js'
import { Sample } from './sample.js'
import { Scroll } from './scroll.js'
import { Sites } from './sites.js'
import { Timeline } from './timeline.js'
import { Topology } from './topology.js'
import { Traffic } from './traffic.js'

/** Kinds of models that do not generate text. */
const kindsWithoutText: readonly string[] = ['resnet', 'mlp', 'quadratic', 'loop']

export function App({ feed }: { readonly feed: Feed }) {
  const [isUnfolded, setUnfolded] = useState(false)
  const { history, link } = feed
  const { config, stage, answers, sample, isLedElsewhere, homes, byCluster } = history.state
  const writes = !kindsWithoutText.includes(config?.model.kind ?? 'gpt')
  const chats = (config?.data.template ?? history.dataset.conversations) !== undefined
  const problems = history.events.filter(({ isProblem }) => isProblem)
  return (
    <>
      <Head {...feed} />
      <main>
        <div class={writes ? 'stack two-thirds' : 'stack'}>
          <Plots history={history} />
        </div>
        {writes && (
          <div class="stack third">
            <Part title="Ask the model">
              <Ask isLive={link === 'live'} chats={chats} />
            </Part>
            {/* Samples would quote the data of a federated run to all who watch. */}
            {config?.data.at !== 'home' && (
              <Part title="Samples">
                <Scroll label="samples">
                  {compared(answers).length > 0 ? (
                    <Answers answers={answers} config={config} stage={stage} />
                  ) : (
                    <Sample
                      sample={sample}
                      config={config}
                      isLedElsewhere={isLedElsewhere && !knowsRounds(history.state)}
                    />
                  )}
                  <Drift drift={answers.drift} />
                </Scroll>
              </Part>
            )}
          </div>
        )}
        {homes !== null && (
          <Part title="Sites">
            <Sites table={homes} />
          </Part>
        )}
        {byCluster.length > 1 && (
          <Part title="Clusters">
            <ClusterRows rows={byCluster} />
          </Part>
        )}
        <Part title="Machines">
          <Machines history={history} />
          {link === 'live' && ownerKey() !== null && <Invite />}
        </Part>
        {problems.length > 0 && (
          <Part title="Warnings">
            <Lines label="warnings" lines={problems} />
          </Part>
        )}
        <details class="protocol" onToggle={({ currentTarget }) => setUnfolded(currentTarget.open)}>
          <summary>Protocol: recipe, rounds, connections, traffic and ledger</summary>
          {isUnfolded && <Protocol {...feed} />}
        </details>
      </main>
    </>
  )
}

function Protocol({ history, standings }: Feed) {
  const { state, leaders, ledger, events, digests } = history
  const { voters, tuned, leader, term } = state
  return (
    <div class="panels">
      {tuned !== null && (
        <Part title="Recipe">
          <p>{recipeText(tuned)}</p>
          <p>Why: {tuned.reason}</p>
          {sharingTexts(tuned.teams).map((text) => (
            <p key={text}>Steps: {text}</p>
          ))}
        </Part>
      )}
      <Part title="Peers">
        <Peers history={history} />
      </Part>
      <Part title="Who trains what">
        <Timeline history={history} />
      </Part>
      <div class="stack half">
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
      <div class="stack half">
        <Part title="Leaders">
          <p>Leader: {leader === null ? 'none' : `${leader}, term ${term}`}</p>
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
    </div>
  )
}
