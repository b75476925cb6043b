/** `systole service show`: the settings of one service, under the names of their options. */
import type { ServiceClients, ServiceData } from '@systole/api';
import type { Configuration, ServiceParts } from '@systole/cib';
import { defined } from '@systole/kernel';
import {
  formatAddress,
  layoutOf,
  metaOf,
  optionsOf,
  readSettings,
  type Settings,
  withoutSecretSettings,
} from '@systole/services/definition/settings';
import { serviceNamed } from '@systole/services/parts';
import { declarationAdvice, isUnknown } from '@systole/services/state/service-data';
import { table } from '../../render/table.ts';
import type { Context } from '../../shell/context.ts';
import { outcomeRows } from './last-outcome.ts';

type Rows = readonly (readonly string[])[];

function storageRows({ name, isCloned }: ServiceParts, data: ServiceData | undefined): Rows {
  if (data === undefined || (isCloned && isUnknown(data))) return [];
  if (isUnknown(data))
    return [
      ['storage', data.description],
      ['note', declarationAdvice(name)],
    ];
  return [
    ['storage', `${data.description}${data.isInferred === true ? '; found by inspection, so there may be more' : ''}`],
    ...(data.fix === undefined ? [] : [['note', `no other node has this data; ${data.fix}`]]),
  ];
}

function clientRows(clients: ServiceClients | undefined): Rows {
  if (clients?.detail === undefined) return [];
  const prefix = { reachable: '', unreachable: 'unreachable: ', unverified: 'not verified: ' }[clients.state];
  return [['client access', prefix + clients.detail]];
}

/** What the standby checks leave out. */
function comparisonRows(configuration: Configuration, service: ServiceParts, { standbyFiles }: Settings): Rows {
  const { own, containers } = layoutOf(configuration, service);
  if (standbyFiles === undefined) return own.length === 0 ? [] : [['not compared', 'all files; see --standby-files']];
  const excluded = new Set([...own, ...containers].flatMap((one) => metaOf(one, 'standby-files-exclude') ?? []));
  return excluded.size === 0 ? [] : [['not compared', `${[...excluded].join(' ')} (standby-files-exclude)`]];
}

export async function show(context: Context, name: string): Promise<void> {
  const { configuration, status } = await context.client.cib();
  const lastOutcome = status.outcomes?.find((one) => one.service === name);
  const service = serviceNamed(configuration, name);
  const settings = withoutSecretSettings(readSettings(configuration, service));
  const { programs, addresses, isForking = false, ...rest } = settings;
  const { data, clients, failover } = (await context.client.status()).services?.find((one) => one.name === name) ?? {};
  const { directories = [], copies = [], sizeMib, port, encrypt = false, strict = false } = service.volume ?? {};
  const ofVolume = [
    ...directories.map((path) => ['data', path]),
    ...copies.map(({ node, disk }) => ['disk', `${node}=${disk}`]),
    ...(service.volume === undefined
      ? []
      : [
          ['encrypt', encrypt ? 'yes' : 'no'],
          ['strict', strict ? 'yes' : 'no'],
        ]),
  ];
  const facts = {
    service: name,
    programs: programs.map(({ kind, value }) => ({ [kind]: value })),
    addresses: addresses.map(formatAddress),
    ...defined(rest),
    isForking,
    ...(service.volume !== undefined && {
      volume: { directories, disks: copies.map(({ node, disk }) => ({ node, disk })), sizeMib, port, encrypt, strict },
    }),
    resources: service.ids,
    ...defined({ storage: data, clients, lastOutcome }),
  };
  const rows = [
    ['service', name],
    ...optionsOf(settings),
    ...comparisonRows(configuration, service, settings),
    ...ofVolume,
    ...storageRows(service, data),
    ...clientRows(clients),
    ...outcomeRows(lastOutcome),
    ...(failover === undefined
      ? []
      : [['failover waits for', `${failover.waitsFor ?? 'nothing'} (${failover.reason})`]]),
    ['resources', service.ids.join(', ')],
  ];
  context.answer(facts, table(rows.map(([option = '', value = '']) => [`${option}:`, value])));
}
