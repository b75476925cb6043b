/** The changes that `postgresql setup` makes to the cluster's configuration. */
import { notInPair, notSetUp } from '@systole/admission/lint/postgresql';
import { emptyConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { readValue, withValue } from '@systole/language/model/values';
import { quote } from '@systole/language/text/quote';
import { withMarks } from '@systole/services/definition/marks';
import { withRecipe } from '@systole/services/recipes/explicit-settings';
import { fill, readParameters } from '@systole/services/recipes/recipe';
import { postgresqlRecipe } from '@systole/services/recipes/services';
import type { postgresqlSetupOptions } from '../../options/postgresql.ts';
import type { OptionValues } from '../../shell/command-options.ts';
import type { Pair } from './pair.ts';

export type SetupOptions = OptionValues<typeof postgresqlSetupOptions>;

export const networksOf = ({ allow }: SetupOptions): { readonly networks?: readonly string[] } =>
  allow === undefined ? {} : { networks: allow.filter((one) => one !== 'none') };

const recipeText = (words: readonly string[]): string =>
  fill(postgresqlRecipe, readParameters(postgresqlRecipe, words));

/** The IDs of the clone, the server and the floating IP address. */
export const idsFor = ({ name }: SetupOptions): readonly [string, string, string] =>
  name === undefined ? ['database', 'pgsql', 'address'] : [name, `${name}-server`, `${name}-ip`];

/** Adds the recipe's resources. `server` has the recipe's parameters that describe the database cluster. */
export function withNewPair(
  draft: Draft,
  [self, standby]: readonly [primary: string, standby: string],
  options: SetupOptions,
  server: readonly string[],
): Draft {
  const base = draft.finish();
  const members = base.nodes.map(({ name }) => name);
  const ids = idsFor(options);
  const taken = ids.find((id) => draft.find(id) !== undefined);
  if (taken !== undefined) throw new SystoleError('refused', `"${taken}" already exists; choose another name`);
  const [clone, primitive, address] = ids;
  const [ip, prefix = ''] = options.ip?.split('/') ?? [];
  const text = recipeText([
    `id=${clone}`,
    `server_id=${primitive}`,
    `address_id=${address}`,
    `nodes=${members.filter((node) => node === self || node === standby).join(' ')}`,
    `ip=${ip}`,
    `cidr_netmask=${prefix}`,
    `nic=${options.nic ?? ''}`,
    `require_tls=${options['no-tls'] !== true}`,
    ...server,
  ]);
  const bans = base.nodes
    .filter((node) => node.name !== self)
    .map(({ name: node }) => {
      const id = node === standby ? notSetUp(clone, node) : notInPair(clone, node);
      return `location ${quote(id)} ${clone} resource-discovery=never -inf: ${quote(node)}`;
    });
  return new Draft(withMarks(withRecipe(base, 'postgresql', [text, ...bans].join('\n')), clone));
}

/** Gives a resource with `rep_mode` the recipe's operations and priority. Its other parameters stay. */
export function withAutomaticRejoin(draft: Draft, { primitive, clone }: Pair): Draft {
  const text = recipeText(['nodes=a b', 'ip=192.0.2.1']);
  const { resourceDefaults } = draft.finish();
  const model = new Draft(withRecipe({ ...emptyConfiguration, resourceDefaults }, 'postgresql', text));
  const server = model.need('pgsql');
  if (server.kind !== 'primitive') throw new Error('the recipe has no primitive pgsql');
  const updated = { ...primitive, value: { ...primitive.value, operations: server.value.operations } };
  const logfile = readValue(primitive, 'parameters', 'logfile') ?? `/var/log/postgresql/${primitive.id}.log`;
  draft.update(withValue(withValue(updated, 'parameters', 'rep_mode', undefined), 'parameters', 'logfile', logfile));
  for (const name of ['priority', 'self-healing'])
    if (readValue(draft.need(clone), 'meta', name) === undefined)
      draft.update(withValue(draft.need(clone), 'meta', name, readValue(model.need('database'), 'meta', name)));
  // This threshold would turn every killed process into a failover.
  if (readValue(draft.need(clone), 'meta', 'migration-threshold') === '1')
    draft.update(withValue(draft.need(clone), 'meta', 'migration-threshold', undefined));
  return new Draft(withRecipe(draft.finish(), 'postgresql', /^property .*$/m.exec(text)?.[0] ?? ''));
}
