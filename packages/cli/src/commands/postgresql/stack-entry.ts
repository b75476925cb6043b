/** A PostgreSQL database as an entry of a stack file. */
import { dirname, relative } from 'node:path';
import { notInPair, notSetUp } from '@systole/admission/lint/postgresql';
import { type Configuration, parseBoolean } from '@systole/cib';
import { defined } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import type { Item } from '@systole/language/model/items';
import { readValue, readValues } from '@systole/language/model/values';
import { admittedNetworks, hasOwnRules } from '@systole/services/postgresql/hba';
import type { Context } from '../../shell/context.ts';
import { addressOf } from './fixed-options.ts';
import { memberOf, othersOf, type Pair, pairsIn } from './pair.ts';
import { askServers, needOneRelease } from './preflight.ts';
import { idsFor, type SetupOptions, withNewPair } from './resources.ts';
import { matchPair, networksProblem } from './setup.ts';

const pairNamed = (draft: Draft, name: string): Pair | undefined => pairsIn(draft).find(({ clone }) => clone === name);

export const isPair = (configuration: Configuration, name: string): boolean =>
  pairNamed(new Draft(configuration), name) !== undefined;

export const optionProblems = ({ allow = [], cluster, standby, 'data-from': primary }: SetupOptions) => ({
  allow: networksProblem(allow),
  cluster: cluster === undefined || /^\d+\/[^/]+$/.test(cluster) ? undefined : 'expected VERSION/NAME, such as 15/main',
  standby: standby?.includes(primary ?? '') === true ? 'must differ from data-from' : undefined,
});

/** The default name keeps the default IDs, which scripts may use. */
const withIds = ({ name, ...options }: SetupOptions): SetupOptions =>
  name === undefined || name === idsFor({})[0] ? options : { ...options, name };

export const matchEntry = (
  context: Context,
  options: SetupOptions,
  how: { readonly command: string; readonly mayInspect: boolean; readonly seen?: Configuration },
) => matchPair(context, { ...how, options: withIds(options), isDeclared: true });

/** Compares the pair with the one that the options would create. */
function manualEdits(
  configuration: Configuration,
  pair: Pair,
  options: SetupOptions,
  cluster: string,
): readonly string[] {
  const draft = new Draft(configuration);
  const [version, name] = cluster.split('/');
  const { data, port, address: ip } = pair.server;
  const recipe = [
    `version=${version}`,
    `cluster=${name}`,
    `pgdata=${data}`,
    ...(port === '5432' ? [] : [`port=${port}`]),
  ];
  const model = withNewPair(
    new Draft({ ...configuration, resources: [], constraints: [] }),
    pair.nodes,
    options,
    recipe,
  );
  const own = [draft.need(pair.clone), pair.primitive, addressOf(draft, ip)];
  // The setup, the agent and the commands that stop or move a service write these.
  const isState = (key: string): boolean =>
    /^(?:strict_sync|require_tls|node_list|target-role|is-managed|maintenance|systole-.*)$/.test(key);
  const valuesOf = (item: Item): ReadonlyMap<string, string> =>
    new Map([
      ...readValues(item, 'parameters'),
      ...readValues(item, 'meta'),
      ...(item.kind === 'primitive' ? item.value.operations.list : []).map(
        (one) =>
          [
            `the ${[one.role, one.name].filter(Boolean).join(' ')} operation`,
            `${one.interval} ${one.timeout}`,
          ] as const,
      ),
    ]);
  const edits = idsFor(options).flatMap((id, index) => {
    const item = own[index];
    if (item === undefined) return `the missing resource for ${ip}`;
    const [expected, found] = [valuesOf(model.need(id)), valuesOf(item)];
    const keys = [...new Set([...expected.keys(), ...found.keys()])];
    return keys
      .filter((key) => !isState(key) && expected.get(key) !== found.get(key))
      .map((key) => `${key} of ${item.id}`);
  });
  const ids = new Set(own.map((item) => item?.id));
  const bans = configuration.nodes.flatMap((node) => [
    notInPair(pair.clone, node.name),
    notSetUp(pair.clone, node.name),
  ]);
  const locations = configuration.constraints.filter(
    (one) => one.kind === 'location' && ids.has(one.resource) && !bans.includes(one.id) && !one.id.startsWith('cli-'),
  );
  return [...edits, ...locations.map(({ id }) => `the constraint ${id}`)].map((edit) => `a manual edit: ${edit}`);
}

/** Leaves out what the setup would choose by itself, so that the entry also fits machines with other names or a newer PostgreSQL. */
export async function exportPair(context: Context, configuration: Configuration, name: string) {
  const draft = new Draft(configuration);
  const pair = pairNamed(draft, name);
  if (pair === undefined) throw new Error(`${name} is no PostgreSQL pair`);
  const { self, nodes, server, primitive } = pair;
  const cluster = relative('/etc/postgresql', dirname(server.config));
  if (pair.isWrapper) return { omissions: ['it has the parameter rep_mode; run "systole postgresql setup" first'] };
  if (!/^\d+\/[^/]+$/.test(cluster)) return { omissions: ["its server does not use Debian's layout"] };
  const { resource, parameters } = memberOf(pair);
  await needOneRelease(context);
  const replies = await askServers(context, 'member', { resource, parameters, nodes });
  const answers = replies.flatMap(({ answer }) => answer ?? []);
  const { hba } = answers.find(({ primary }) => primary !== undefined) ?? answers[0] ?? {};
  const networks = hba === undefined ? ['samenet'] : admittedNetworks(hba);
  const members = configuration.nodes.filter(({ type = 'member' }) => type === 'member').map((node) => node.name);
  const isFirstTwo =
    nodes.length === 2 &&
    members
      .toSorted()
      .slice(0, 2)
      .every((node) => nodes.includes(node));
  const address = addressOf(draft, server.address);
  const [prefix, nic] = ['cidr_netmask', 'nic'].map((key) => address && readValue(address, 'parameters', key));
  const values = defined({
    ip: `${server.address}${prefix === undefined ? '' : `/${prefix}`}`,
    nic,
    ...(isFirstTwo ? {} : { 'data-from': self, standby: othersOf(pair) }),
    cluster: answers.length > 0 && answers.every(({ installed }) => installed.length === 1) ? undefined : cluster,
    allow:
      networks.length === 0
        ? ['none']
        : networks.join(' ') === 'samenet' && !hasOwnRules(hba ?? '')
          ? undefined
          : networks,
    'no-tls': server.isTlsRequired ? undefined : true,
    strict: parseBoolean(readValue(primitive, 'parameters', 'strict_sync') ?? '') === true || undefined,
  });
  const omissions = [
    ...(hba === undefined ? ['the networks of its clients, because no server answered'] : []),
    ...(hasOwnRules(hba ?? '') ? ['your own rules in pg_hba.conf; copy that file to the new machines first'] : []),
    ...manualEdits(configuration, pair, withIds({ ...values, name }), cluster),
  ];
  return { values, omissions };
}
