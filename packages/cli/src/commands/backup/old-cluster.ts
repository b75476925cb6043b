/** Finds out whether the cluster that a restore would replace is still running. */
import type { StatusReport } from '@systole/api';
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { indented, SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { surveyAddress } from '../../shell/survey.ts';

/**
 * With unicast and new addresses, the old nodes send nothing to the restored ones, so their floating addresses are probed too.
 *
 * @throws SystoleError `refused` if an old node or one of the backup's floating addresses responds.
 */
export async function refuseBesideOldCluster(
  context: Context,
  { troubles = [] }: StatusReport,
  restored: Configuration,
): Promise<void> {
  const signs = troubles.flatMap(({ code, text }) => (code === 'peer.superseded' ? text : []));
  for (const { name, addresses } of signs.length > 0 ? [] : servicesOfConfiguration(restored)) {
    for (const { ip } of addresses) {
      const owners = (await surveyAddress(context, name, ip)).flatMap(
        ({ installation }) => installation.addressOwner ?? [],
      );
      if (owners[0] !== undefined)
        signs.push(
          `the address ${ip} of ${name} is in use by the host with MAC address ${owners[0]}, which has just answered a request for it`,
        );
    }
  }
  if (signs.length > 0)
    throw new SystoleError(
      'refused',
      `the old cluster still responds, and this restore would stop its services:${indented(signs)}\nPower its machines off. To test a backup, use restore --test. To replace the running cluster anyway, use --force.`,
    );
}
