/** `systole resource param` and `resource meta`, whose subject may be the name of a service. */
import { servicesOfConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { findResource } from '@systole/language/edits/find';
import { routeMeta, routeParameter } from '@systole/services/definition/value-routes';
import { agentMetadata } from '../../host/installed-agents.ts';
import type { Context } from '../../shell/context.ts';
import { valueOf } from '../resource/values.ts';

export const resourceMeta = (context: Context, args: readonly string[]): Promise<void> =>
  valueOf(context, 'resource meta', 'meta', args, findResource, routeMeta);

/** A user whose ACL covers only part of the configuration cannot run a procedure. */
async function mayReadAll({ client }: Context): Promise<boolean> {
  try {
    await client.listConfigurations();
    return true;
  } catch (error) {
    if (error instanceof SystoleError && error.code === 'permission') return false;
    throw error;
  }
}

/** The address of a service changes through `service set`, which checks the new one and can roll back. */
export async function resourceParameter(context: Context, args: readonly string[]): Promise<void> {
  const [subject = '', action, name, ip] = args;
  if (action === 'set' && name === 'ip' && ip !== undefined && context.copy === undefined) {
    const { configuration } = await context.client.cib();
    const [address, second] =
      servicesOfConfiguration(configuration).find((one) => one.name === subject)?.addresses ?? [];
    if (address !== undefined && address.id !== subject && second === undefined && (await mayReadAll(context)))
      return await (await import('./change.ts')).set(context, [subject, '--ip', ip]);
  }
  await valueOf(context, 'resource param', 'parameters', args, findResource, (configuration, value) =>
    routeParameter(configuration, value, agentMetadata),
  );
}
