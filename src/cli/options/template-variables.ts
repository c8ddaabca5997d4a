// The option `--variable NAME=VALUE`, which sets a variable of the chat template.
import { InvalidArgumentError } from 'commander'

export type Variables = Readonly<Record<string, string | number | boolean>>

export function withVariable(assignment: string, others?: Variables): Variables {
  const [, name, text] = /^([A-Za-z_]\w*)=(.{0,10000})$/s.exec(assignment) ?? []
  if (name === undefined) throw new InvalidArgumentError('Expected NAME=VALUE.')
  return {
    ...others,
    [name]: /^(true|false|-?(0|[1-9]\d{0,14})(\.\d+)?)$/i.test(text) ? JSON.parse(text.toLowerCase()) : text,
  }
}

/** The same variables as arguments of `skein up`. */
export const variableArguments = (variables: Variables = {}): string[] =>
  Object.entries(variables).flatMap(([name, value]) => [
    '--set',
    `run.data.templateVariables.${name}=${JSON.stringify(value)}`,
  ])
