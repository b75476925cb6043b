/** `systole service show`: the settings of one service, under the names of their options. */
import type { ServiceData } from '@systole/api';
import { defined } from '@systole/kernel';
import { serviceNamed } from '@systole/procedures/service-parts';
import { table } from '../../render/table.ts';
import type { Context } from '../../shell/context.ts';
import { formatAddress, optionsOf, readSettings, withoutSecretSettings } from './settings.ts';

const storageRows = (data: ServiceData | undefined): readonly (readonly string[])[] =>
  data === undefined || data.storage === 'unknown'
    ? []
    : [
        ['storage', data.description],
        ...(data.fix === undefined ? [] : [['warning', `a failover leaves this data behind; ${data.fix}`]]),
      ];

export async function show(context: Context, name: string): Promise<void> {
  const { configuration } = await context.client.cib();
  const service = serviceNamed(configuration, name);
  const settings = withoutSecretSettings(readSettings(configuration, service));
  const { programs, addresses, isForking = false, ...rest } = settings;
  const { data } = (await context.client.status()).services?.find((one) => one.name === name) ?? {};
  const { directories = [], copies = [], sizeMib, port } = service.volume ?? {};
  const ofVolume = [
    ...directories.map((path) => ['data', path]),
    ...copies.map(({ node, disk }) => ['disk', `${node}=${disk}`]),
  ];
  const facts = {
    service: name,
    programs: programs.map(({ kind, value }) => ({ [kind]: value })),
    addresses: addresses.map(formatAddress),
    ...defined(rest),
    isForking,
    ...(service.volume !== undefined && {
      volume: { directories, disks: copies.map(({ node, disk }) => ({ node, disk })), sizeMib, port },
    }),
    resources: service.ids,
    ...defined({ storage: data }),
  };
  const rows = [
    ['service', name],
    ...optionsOf(settings),
    ...ofVolume,
    ...storageRows(data),
    ['resources', service.ids.join(', ')],
  ];
  context.answer(facts, table(rows.map(([option = '', value = '']) => [`${option}:`, value])));
}
