/** `systole service show`: the options of one service, its defaults and its manual edits. */
import type { ServiceClients, ServiceData, VersionRow } from '@systole/api';
import { copyRecordOf, describeCopies, type Configuration, type ServiceParts } from '@systole/cib';
import { defined } from '@systole/kernel';
import { describeBackups } from '@systole/services/backups/times';
import { readOptions } from '@systole/services/definition/adoption';
import { shownWords, withoutSecrets, wordsOf } from '@systole/services/definition/differences';
import { layoutOf, metaOf } from '@systole/services/definition/layout';
import { manualEdits } from '@systole/services/definition/manual-edits';
import { type Definition, flagOf, keysOf, mapOptions } from '@systole/services/definition/options';
import { programKeys, programsOf } from '@systole/services/definition/programs';
import { loadService } from '@systole/services/definition/stored';
import { jobLines } from '@systole/services/jobs/describe';
import { recordedDatabases } from '@systole/services/planning/database-recovery';
import { serviceNamed } from '@systole/services/parts';
import { declarationAdvice, isUnknown } from '@systole/services/state/service-data';
import { clusterTimeZone } from '../../host/time-zone.ts';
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

function versionRows(rows: readonly VersionRow[]): Rows {
  const versioned = rows.filter(({ current }) => current !== undefined);
  return [...Map.groupBy(versioned, ({ kind, current }) => `${kind} version\n${current}`)].map(([key, own]) => {
    const [label = '', current] = key.split('\n');
    const where = (isWanted: boolean): string =>
      own
        .flatMap(({ node, version }) => ((version === current) === isWanted ? node : []))
        .toSorted()
        .join(', ');
    return [
      label,
      `${current}, installed on ${where(true) || 'no online node'}${where(false) && `; missing on ${where(false)}`}`,
    ];
  });
}

/** What the standby checks leave out. */
function comparisonRows(configuration: Configuration, service: ServiceParts, live: Definition): Rows {
  const { own, containers } = layoutOf(configuration, service);
  if (live['standby-files']?.length === 0) return [['not compared', 'all files; see --standby-files']];
  const excluded = new Set([...own, ...containers].flatMap((one) => metaOf(one, 'standby-files-exclude') ?? []));
  return excluded.size === 0 ? [] : [['not compared', `${[...excluded].join(' ')} (standby-files-exclude)`]];
}

/** The programs come first, in the order in which they start. */
const optionRows = (definition: Definition, suffix = ''): Rows => [
  ...programsOf(withoutSecrets(definition)).map(({ kind, value }) => [kind, value]),
  ...keysOf(definition)
    .filter((key) => !programKeys.some((one) => one === key))
    .flatMap((key) => shownWords(definition, key).map((word) => [flagOf(key), word + suffix])),
];

export async function show(context: Context, name: string): Promise<void> {
  const { configuration, status } = await context.client.cib();
  const lastOutcome = status.outcomes?.find((one) => one.service === name);
  const service = serviceNamed(configuration, name);
  const [loaded, live] = [loadService(configuration, service), readOptions(configuration, service)];
  const { current } = loaded;
  const defaults = mapOptions((key) =>
    current[key] === undefined && wordsOf(live, key)[0] !== '' ? live[key] : undefined,
  );
  const edits = manualEdits(configuration, service, loaded);
  const report = await context.client.status();
  const versions = report.versions?.filter((one) => one.service === name);
  const jobs = report.jobs?.filter((one) => one.service === name) ?? [];
  const backups = report.backups?.find((one) => one.service === name);
  const { data, clients, failover } = report.services?.find((one) => one.name === name) ?? {};
  const { directories = [], copies = [], sizeMib, port, encrypt = false, strict = false } = service.volume ?? {};
  const database = recordedDatabases(configuration).find((one) => one.name === name);
  const record = database && copyRecordOf({ configuration, status }, database.resource);
  const facts = {
    service: name,
    definition: withoutSecrets(current),
    defaults: withoutSecrets(defaults),
    manualEdits: edits,
    ...(service.volume !== undefined && {
      volume: { directories, disks: copies.map(({ node, disk }) => ({ node, disk })), sizeMib, port, encrypt, strict },
    }),
    resources: service.ids,
    ...(jobs.length > 0 && { jobs }),
    ...defined({ storage: data, copies: record, clients, versions, backups, lastOutcome }),
  };
  const rows = [
    ['service', name],
    ...optionRows(current),
    ...optionRows(defaults, ' (default)'),
    ...comparisonRows(configuration, service, live),
    ...edits.map((text) => ['manual edit', text]),
    ...versionRows(versions ?? []),
    ...storageRows(service, data),
    ...(record === undefined ? [] : [['copies', describeCopies(record)]]),
    ...(backups === undefined ? [] : [['backups', describeBackups(backups, clusterTimeZone())]]),
    ...clientRows(clients),
    ...outcomeRows(lastOutcome),
    ...(failover === undefined
      ? []
      : [
          failover.obstacle === undefined
            ? ['failover waits for', `${failover.waitsFor ?? 'nothing'} (${failover.reason})`]
            : ['failover', `unavailable (${failover.obstacle})`],
        ]),
    ...jobs.flatMap((job) => jobLines(job, clusterTimeZone())),
  ];
  context.answer(facts, table(rows.map(([option = '', value = '']) => [`${option}:`, value])));
}
