/** `systole cluster address`: changes the address of an online node. */
import { isIP } from 'node:net';
import { SystoleError } from '@systole/kernel';
import * as procedure from '@systole/procedures/address';
import { addressOptions } from '../../options/members.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { clusterSettings, execute, startRun } from '../../shell/procedure.ts';
import { stepsForAddressUsers } from './address-users.ts';
import { remainingSteps } from './cluster-settings.ts';

export async function changeAddress(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, addressOptions, { allowPositionals: true });
  const [node = '', address = ''] = positionals;
  if (positionals.length !== 2) throw new UsageError('expected NODE and ADDRESS');
  if (isIP(address) === 0) throw new UsageError(`"${address}" is not an IP address`);
  const port = Number(values.port ?? procedure.temporaryPort);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new UsageError(`invalid port "${values.port ?? ''}"`);

  const settings = await clusterSettings(context);
  const links = procedure.permanentLinks(settings);
  const link = links.find((id) => values.link === undefined || String(id) === values.link);
  if (link === undefined) throw new SystoleError('notFound', `link ${values.link ?? ''} does not exist`);
  if (links.length > 1 && values.link === undefined)
    throw new UsageError(`specify which link to change, with --link: ${links.join(', ')}`);

  const [run, request] = [startRun(context), { node, address, link, port }];
  const { change, usesTemporaryLink, previous, volumes } = await execute(
    context,
    procedure.planAddressChange(run, request),
  );
  const also = volumes.length === 0 ? '' : `, also for the replication of ${volumes.join(', ')}`;
  if (context.options.isDryRun) {
    const how = usesTemporaryLink ? `, using a temporary link on UDP port ${port}` : '';
    const text = `would change the address of ${node} on link ${link} to ${address}${also}${how}; all members have checked the change`;
    return context.answer({ change, isDryRun: true }, text);
  }
  await execute(context, procedure.changeAddress(run, request));
  const old = previous === address ? undefined : previous;
  const steps = [
    `Update DNS, /etc/hosts, firewall rules, and the network configuration that ${node} boots with`,
    ...stepsForAddressUsers((await context.client.cib()).configuration, node, old),
    ...(volumes.length === 0 ? [] : [`Check that ${volumes.join(', ')} can fail over again: systole status`]),
    ...(isIP(address) === 4
      ? [
          `On ${node}, keep Linux from removing the new address together with the old one: sysctl -w net.ipv4.conf.all.promote_secondaries=1`,
        ]
      : []),
    `On ${node}, remove ${old ?? 'any previous address'} with ip address del. Do not restart the interface`,
  ];
  context.answer(
    { node, link, address, nextSteps: steps },
    `${node} now uses ${address}${also}${remainingSteps(steps)}`,
  );
}
