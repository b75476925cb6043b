/** Finds how an existing database differs from the options, such as in its standbys, and plans the change. */
import type { StatusReport } from '@systole/api';
import { type Cib, diff } from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import {
  type Database,
  isOn,
  refuseSharedServer,
  withNodes,
  withParameters,
} from '@systole/services/databases/definition';
import { credentialsDirectory, databaseKinds } from '@systole/services/databases/kinds';
import { changeMembers } from '@systole/services/databases/members';
import { type Installed, serverOn } from '@systole/services/databases/plan';
import type { Context } from '../../shell/context.ts';
import { askServers, enforce, handoverOf, judgeStandby } from './preflight.ts';
import type { SetupOptions, SetupPlan, SetupRequest } from './request.ts';

/** @throws SystoleError if an option describes another database, and so would have no effect. */
function refuseOtherOptions({ kind, name, address, parameters }: Database, options: SetupOptions): void {
  const [ip, prefix] = address?.ip.split('/') ?? [];
  const [wantedIp = ip, wantedPrefix = prefix] = options.ip?.split('/') ?? [];
  if (wantedIp !== ip)
    throw refused(
      `${name} already uses the address ${ip ?? '(none)'}, which cannot be changed; for another server, specify --name`,
    );
  for (const [key, value, own] of [
    ['cidr_netmask', wantedPrefix, prefix],
    ['nic', options.nic, address?.nic],
  ] as const)
    if (value !== undefined && value !== own)
      throw refused(
        sh`the address ${ip ?? ''} already exists; to change it, run: systole resource param ${address?.id ?? ''} set ${key} ${value}`,
      );
  const config = databaseKinds[kind].settingsOf(parameters);
  if ((options['server-config'] ?? config) !== config)
    throw refused(`${name} uses ${config}; for another server, specify --name and --ip`);
}

/** A node that is offline could not start without credentials, so a database that has none gets them when all can. */
function wantedParameters(context: Context, database: Database, offline: readonly string[], options: SetupOptions) {
  const { kind, resource, parameters } = database;
  const wantsTls = options['no-tls'] !== true;
  if (!('tls' in databaseKinds[kind].options) || wantsTls === isOn(database, 'tls')) return {};
  if (offline.length === 0)
    return { credentials: parameters['credentials'] ?? credentialsDirectory(resource), tls: String(wantsTls) };
  context.remark(
    `warning: TLS stays ${wantsTls ? 'off' : 'on'} while ${offline.join(', ')} is unavailable; repeat this command later`,
  );
  return {};
}

const primaryOf = ({ resources }: StatusReport, { resource }: Database): string | undefined =>
  resources.find(({ id, role, failed }) => id === resource && role === 'Promoted' && !failed)?.nodes[0];

export async function planChange(
  context: Context,
  cib: Cib,
  report: StatusReport,
  [existing, { options, isDeclared }]: readonly [Database, SetupRequest],
): Promise<SetupPlan> {
  const { kind, name, resource, nodes: current } = existing;
  refuseOtherOptions(existing, options);
  const primary = primaryOf(report, existing);
  const {
    members: nodes,
    added,
    removed,
  } = changeMembers({
    name,
    current,
    primary,
    dataFrom: options['data-from'],
    standbys: options.standby,
  });
  if (primary === undefined) {
    context.remark(`warning: ${name} has no primary, so its servers were not compared; see "systole status"`);
    return { database: existing, primary, differences: [], setup: undefined, removed };
  }
  const tls = 'tls' in databaseKinds[kind].options && { tls: String(options['no-tls'] !== true) };
  const surveyed = await askServers(context, { ...existing, parameters: { ...existing.parameters, ...tls } }, nodes);
  const source = serverOn(kind, surveyed, primary);
  const unavailable = surveyed.filter(({ node, server }) => server === undefined && !added.includes(node));
  const changed = wantedParameters(
    context,
    existing,
    unavailable.map(({ node }) => node),
    options,
  );
  const database = { ...existing, nodes, parameters: { ...existing.parameters, ...changed } };
  refuseSharedServer(cib.configuration, database);
  for (const { node, problem = `${databaseKinds[kind].title} is not installed` } of unavailable)
    context.remark(`warning: ${node} was not checked: ${problem}`);

  const servers = nodes
    .filter((node) => !unavailable.some((one) => one.node === node))
    .map((node) => serverOn(kind, surveyed, node));
  const hasCredentials = ({ server }: Installed): boolean =>
    database.parameters['credentials'] === undefined ||
    (server.fingerprint !== undefined && server.fingerprint === source.server.fingerprint);
  // A file must also match a database whose units the operator has only disabled.
  const isPrepared = (on: Installed): boolean =>
    hasCredentials(on) &&
    !(isDeclared ? ['enabled'] : ['enabled', 'disabled']).includes(on.server.before.unitState ?? '');
  const isRunByCluster = ({ node }: Installed): boolean =>
    report.resources.some(({ id, nodes: on, failed }) => id === resource && on.includes(node) && !failed);
  const unprepared = servers.filter((on) => added.includes(on.node) || !isPrepared(on));
  const repaired = unprepared
    .filter(isRunByCluster)
    .toSorted((a, b) => Number(b.node === primary) - Number(a.node === primary));
  const standbys = unprepared.filter((on) => !isRunByCluster(on));
  const none = { problems: [], risks: [], warnings: [] };
  if (standbys.length > 0 || 'tls' in changed)
    enforce(
      context,
      database,
      servers.map((on) =>
        standbys.includes(on) ? judgeStandby(on, source, current.includes(on.node)) : { on, verdict: none },
      ),
    );

  const others = (all: readonly string[]): readonly string[] => all.filter((node) => node !== primary);
  const mended = 'tls' in changed ? [] : unprepared.map(({ node }) => node).filter((node) => !added.includes(node));
  const differences = [
    ...(added.length + removed.length > 0
      ? [{ option: 'standby', before: others(current), after: others(nodes) }]
      : []),
    ...('tls' in changed
      ? [
          {
            option: 'tls',
            before: [changed.tls === 'true' ? 'no' : 'yes'],
            after: [changed.tls === 'true' ? 'yes' : 'no'],
          },
        ]
      : []),
    ...mended.map((node) => ({ option: node, before: ['not set up'], after: ['set up'] })),
  ];
  const configuration = withParameters(withNodes(cib.configuration, name, nodes), resource, changed);
  const { parameters } = database;
  const setup = {
    kind,
    name,
    repairs: repaired.map(({ node }) => ({
      node,
      input: { kind, resource, parameters, ...(node !== primary && { source: primary }) },
    })),
    standbys: standbys.map((on) => handoverOf(database, on, primary)),
    change: diff(cib, { ...cib, configuration }),
  };
  return { database, primary, differences, setup: differences.length === 0 ? undefined : setup, removed };
}
