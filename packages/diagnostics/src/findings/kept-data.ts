/** Reports the data that a database agent has kept instead of overwriting it. Its node attribute is `BYTES:PATH[:PATH...]`. */
import type { StatusFinding } from '@systole/api';
import { allPrimitives, type Cib, traitsOf, unconditionalValues } from '@systole/cib';
import { printable, sh } from '@systole/kernel';

/** @param advice Precedes the command that deletes the data. */
export function keptDataFindings(
  code: string,
  about: { readonly resource: string; readonly service?: string; readonly node: string },
  attribute: string | undefined,
  advice: string,
): readonly StatusFinding[] {
  // A colon that does not precede an absolute path belongs to a directory's name.
  const [bytes, ...paths] = printable(attribute ?? '').split(/:(?=\/)/u);
  if (paths.length === 0) return [];
  const { resource, service = resource, node } = about;
  return [
    {
      code,
      level: 'note',
      text: `${service} on ${node} has kept ${Math.ceil(Number(bytes) / 2 ** 20)} MiB of data that the primary may not have, in ${paths.join(' and ')}`,
      advice: `${advice}, run on ${node}: rm -r ${paths.map((path) => sh`${path}`).join(' ')}`,
      about: { resource, node },
      cures: [],
    },
  ];
}

export const databaseFindings = ({ configuration, status }: Cib): readonly StatusFinding[] =>
  allPrimitives(configuration.resources)
    .filter(({ agent }) => traitsOf(agent).usesReplicationCore)
    .flatMap(({ id: resource, agent }) =>
      status.nodes.flatMap(({ id, name: node = id, transientAttributes }) => {
        const attribute = unconditionalValues(transientAttributes).get(`${resource}-kept`);
        return keptDataFindings(
          traitsOf(agent).database?.kind === 'redis' ? 'redis.keptData' : 'mariadb.keptData',
          { resource, node },
          attribute,
          'if you do not need the data',
        );
      }),
    );
