/** The changes that `postgresql setup` makes to the cluster's configuration. */
import { type Configuration, emptyConfiguration, fenceDevicesIn } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import { readValue, withValue } from '@systole/language/model/values';
import { Session } from '@systole/language/session';
import { quote } from '@systole/language/text/quote';
import type { postgresqlSetupOptions } from '../../options/postgresql.ts';
import { fill, readParameters } from '../../recipes/recipe.ts';
import { postgresqlRecipe } from '../../recipes/services.ts';
import type { OptionValues } from '../../shell/command-options.ts';
import { UsageError } from '../../shell/failure.ts';
import type { Pair } from './pair.ts';

export type SetupOptions = OptionValues<typeof postgresqlSetupOptions>;

const delayStatement = /^property priority-fencing-delay=.*$/m;

function withStatements(base: Configuration, text: string): Draft {
  const session = new Session(base, { readFile: () => '' });
  session.run(text, 'postgresql');
  return session.draft;
}

const recipeText = (words: readonly string[]): string =>
  fill(postgresqlRecipe, readParameters(postgresqlRecipe, words));

/** The operator has already decided who wins a split brain. */
function hasFencingDelay(draft: Draft): boolean {
  const devices = new Set(fenceDevicesIn(draft.finish().resources).map(({ id }) => id));
  return (
    clusterOptionsOf(draft.items).get('priority-fencing-delay') > 0 ||
    draft.items.some(
      (item) =>
        devices.has(item.id) &&
        ['pcmk_delay_base', 'pcmk_delay_max', 'delay'].some(
          (name) => readValue(item, 'parameters', name) !== undefined,
        ),
    )
  );
}

/** The constraint that keeps the cluster away from a node's server until that node has been set up. */
export const notSetUp = (clone: string, node: string): string => `${clone}-not-set-up-on-${node}`;

function chooseStandby(members: readonly string[], self: string, wanted: string | undefined): string {
  const others = members.filter((node) => node !== self);
  const standby = wanted ?? (others.length === 1 ? others[0] : undefined);
  if (others.length === 0) throw new SystoleError('refused', 'the cluster has only one node; join a second one first');
  if (standby === undefined || !others.includes(standby))
    throw new UsageError(`specify --standby with one of: ${others.join(', ')}`);
  return standby;
}

/** Adds the recipe's resources. `server` has the recipe's parameters that describe the database cluster. */
export function withNewPair(draft: Draft, self: string, options: SetupOptions, server: readonly string[]): Draft {
  if (options.ip === undefined)
    throw new UsageError('specify the floating IP address with --ip, on the node whose data you want to keep');
  const base = draft.finish();
  const members = base.nodes.filter(({ type = 'member' }) => type === 'member').map(({ name }) => name);
  const standby = chooseStandby(members, self, options.standby);
  const { name } = options;
  const ids = name === undefined ? ['database', 'pgsql', 'address'] : [name, `${name}-server`, `${name}-ip`];
  const taken = ids.find((id) => draft.find(id) !== undefined);
  if (taken !== undefined)
    throw new SystoleError('refused', `"${taken}" already exists; choose other names with --name`);
  const [clone = '', primitive, address] = ids;
  const [ip, prefix = ''] = options.ip.split('/');
  const text = recipeText([
    `id=${clone}`,
    `server_id=${primitive}`,
    `address_id=${address}`,
    `nodes=${members.filter((node) => node === self || node === standby).join(' ')}`,
    `ip=${ip}`,
    `cidr_netmask=${prefix}`,
    `nic=${options.nic ?? ''}`,
    ...server,
  ]);
  const bans = base.nodes
    .filter((node) => node.name !== self)
    .map(({ name: node }) => {
      const id = node === standby ? notSetUp(clone, node) : `${clone}-not-on-${node}`;
      return `location ${quote(id)} ${clone} resource-discovery=never -inf: ${quote(node)}`;
    });
  return withStatements(base, [hasFencingDelay(draft) ? text.replace(delayStatement, '') : text, ...bans].join('\n'));
}

/** Gives a resource with `rep_mode` the recipe's operations and priority. Its other parameters stay. */
export function withAutomaticRejoin(draft: Draft, { primitive, clone }: Pair): Draft {
  const text = recipeText(['nodes=a b', 'ip=192.0.2.1']);
  const model = withStatements(emptyConfiguration, text);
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
  return hasFencingDelay(draft) ? draft : withStatements(draft.finish(), delayStatement.exec(text)?.[0] ?? '');
}
