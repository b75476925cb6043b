/** Reports the data that a database agent has kept instead of overwriting it. Its node attribute is `BYTES:PATH[:PATH...]`. */
import type { StatusFinding } from '@systole/api';
import { allPrimitives, type Cib, coreDatabaseNames, traitsOf, unconditionalValues } from '@systole/cib';
import { printable, sh } from '@systole/kernel';

/** A colon that does not precede an absolute path belongs to a directory's name. */
export const keptPathsIn = (attribute: string | undefined): readonly string[] =>
  printable(attribute ?? '')
    .split(/:(?=\/)/u)
    .slice(1);

/** @param advice Precedes the command that deletes the data. */
export function keptDataFindings(
  code: string,
  about: { readonly resource: string; readonly service?: string; readonly node: string },
  attribute: string | undefined,
  advice: string,
): readonly StatusFinding[] {
  const [bytes, paths] = [attribute?.split(':')[0], keptPathsIn(attribute)];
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

const codes: Readonly<Record<(typeof coreDatabaseNames)[number], string>> = {
  mariadb: 'mariadb.keptData',
  redis: 'redis.keptData',
};

export const databaseFindings = ({ configuration, status }: Cib): readonly StatusFinding[] =>
  allPrimitives(configuration.resources).flatMap(({ id: resource, agent }) => {
    const kind = coreDatabaseNames.find((one) => one === traitsOf(agent).database?.kind);
    if (kind === undefined) return [];
    return status.nodes.flatMap(({ id, name: node = id, transientAttributes }) => {
      const attribute = unconditionalValues(transientAttributes).get(`${resource}-kept`);
      return keptDataFindings(codes[kind], { resource, node }, attribute, 'if you do not need the data');
    });
  });
