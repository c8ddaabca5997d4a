// The sites of a federated run: how much of the training each has had, and what the model has gained for it.
import { awaitedText, remarkOn, siteColumns } from '../../format/sites-text.js'
import type { SwarmState } from '../../state/swarm-state.js'
import { Scroll } from './scroll.js'

export const Sites = ({ table }: { readonly table: NonNullable<SwarmState['homes']> }) => (
  <>
    {table.awaited !== null && <p>The run {awaitedText(table)}.</p>}
    <Scroll label="sites">
      <table>
        <thead>
          <tr>
            {['site', ...Object.keys(siteColumns), 'remark'].map((title) => (
              <th key={title} scope="col" class={title === 'remark' ? 'words' : ''}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {table.homes.map((site, at) => (
            <tr key={`${at} ${site.name}`}>
              <th scope="row">{site.name}</th>
              {Object.entries(siteColumns).map(([title, text]) => (
                <td key={title}>{text(site)}</td>
              ))}
              <td class="words">{remarkOn(site)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  </>
)
