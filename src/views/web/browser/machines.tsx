// What each machine has added to the model.
import { sum } from '../../../base/statistics.js'
import { count, percent } from '../../format/numbers.js'
import { isAway } from '../../state/peer-view.js'
import type { History } from '../history.js'
import { byCluster } from '../order.js'
import { doing } from './peers.js'
import { Scroll } from './scroll.js'

export function Machines({ history }: { readonly history: History }) {
  const { peers, steps, tokensPerStep, validation } = history.state
  if (peers.length === 0) return <p class="none">The peers are starting.</p>
  const known = sum(peers.map(({ batches }) => batches))
  const all = Math.max(steps, known)
  // A worker in a crowd hears the run's total, but not whose rounds were applied.
  const isPartial = known < 0.95 * all || (known === 0 && history.state.version > 0)
  return (
    <>
      <Scroll label="machines">
        <table class="machines">
          <thead>
            <tr>
              <th scope="col">machine</th>
              <th scope="col" class="words spare">
                cluster
              </th>
              <th scope="col" class="words">
                share of the training
              </th>
              <th scope="col">{validation[0]?.accuracy === undefined ? 'tokens' : 'samples'}</th>
              <th scope="col" class="spare">
                rounds
              </th>
              <th scope="col" class="words">
                activity
              </th>
            </tr>
          </thead>
          <tbody>
            {byCluster(peers).map((peer) => {
              const share = peer.batches / (all || 1)
              const ifKnown = (text: string) => (isPartial && peer.contributions === 0 ? '–' : text)
              return (
                <tr key={peer.name} class={isAway(peer) ? 'gone' : ''}>
                  <th scope="row" title={peer.name}>
                    {peer.name}
                  </th>
                  <td class="words spare">{peer.cluster}</td>
                  <td class="words">
                    <span class="share">
                      <span style={{ width: `${100 * share}%` }} />
                    </span>
                    {ifKnown(percent(share))}
                  </td>
                  <td>{tokensPerStep === 0 ? '–' : ifKnown(count(peer.batches * tokensPerStep))}</td>
                  <td class="spare">
                    {peer.contributions === 0 && peer.sent > 0
                      ? `${peer.sent} sent`
                      : ifKnown(String(peer.contributions))}
                  </td>
                  <td class="words doing">{doing(peer, history)}</td>
                </tr>
              )
            })}
          </tbody>
        </table>
      </Scroll>
      {isPartial && <p>These figures count only the rounds that this machine has heard of.</p>}
    </>
  )
}
