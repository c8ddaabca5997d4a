// The sites of a federated run: how much of the training each has had, and what the model has gained for it.
import { awaitedText, homeColumns, remarkOn } from '../../format/homes-text.js'
import type { SwarmState } from '../../state/swarm-state.js'
import { Scroll } from './scroll.js'

export const Homes = ({ table }: { readonly table: NonNullable<SwarmState['homes']> }) => (
  <>
    {table.awaited !== null && <p>The run {awaitedText(table)}.</p>}
    <Scroll label="sites">
      <table>
        <thead>
          <tr>
            {['site', ...Object.keys(homeColumns), 'remark'].map((title) => (
              <th key={title} scope="col" class={title === 'remark' ? 'words' : ''}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {table.homes.map((home, at) => (
            <tr key={`${at} ${home.name}`}>
              <th scope="row">{home.name}</th>
              {Object.entries(homeColumns).map(([title, text]) => (
                <td key={title}>{text(home)}</td>
              ))}
              <td class="words">{remarkOn(home)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  </>
)
