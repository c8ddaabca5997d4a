// The clusters of a run, and the bytes between them.
import type { ClusterRow } from '../../../protocol/core/reports.js'
import { clusterColumns } from '../../format/clusters-text.js'
import { Scroll } from './scroll.js'

const columns = [
  ['machines', 'words names', 'those that are present'],
  ['voters', 'words names spare', 'the run continues as long as a majority of all voters is present'],
  ['head', 'words names', "averages the contributions of the cluster's machines, and sends the result"],
  ['sent to others', 'names', 'all bytes that its machines have sent to other clusters'],
] as const

export const ClusterRows = ({ rows }: { readonly rows: readonly ClusterRow[] }) => {
  const shown = columns.filter(([title]) => rows.some((row) => clusterColumns[title](row) !== ''))
  return (
    <Scroll label="clusters">
      <table>
        <thead>
          <tr>
            <th scope="col">cluster</th>
            {shown.map(([title, look, hint]) => (
              <th key={title} scope="col" class={look} title={hint}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.cluster} class={row.size === 0 ? 'gone' : ''}>
              <th scope="row">{row.cluster}</th>
              {shown.map(([title, look]) => (
                <td key={title} class={look}>
                  {clusterColumns[title](row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  )
}
