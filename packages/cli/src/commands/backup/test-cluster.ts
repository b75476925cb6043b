/** `systole restore --test`: derives from a backup a separate cluster, which shares nothing that controls the original. */
import { createHmac } from 'node:crypto';
import { type Configuration, fenceDevicesIn, withClusterOptions } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { backupTargets } from '@systole/services/backups/targets';
import { assign } from '@systole/services/definition/draft-edits';
import { parseDocument } from 'yaml';

const suffix = '-restore-test';
const clusterNameMax = 64;

export const testClusterName = (cluster: string): string => cluster.slice(0, clusterNameMax - suffix.length) + suffix;

/** Every machine derives the same key, which the original's nodes, arbiters and remote nodes do not accept. */
export const testKey = (keyFile: Buffer): Buffer =>
  Buffer.from(`${createHmac('sha256', keyFile).update('systole restore test').digest('hex')}\n`);

const omittedSettings = [
  ['wire_name'],
  ['former_peers'],
  ['quorum', 'device'],
  ['quorum', 'expected_votes'],
  ['site'],
  ['disks'],
  ['watchdog'],
  ['watchdog_module'],
  ['watchdog_timeout'],
] as const;

/** @throws SystoleError `refused` if the transport is Corosync, whose configuration is not in the backup. */
export function testSettings(settings: string, cluster: string): string {
  const document = parseDocument(settings);
  if (document.has('messaging'))
    throw new SystoleError(
      'refused',
      '--test cannot isolate a cluster that uses Corosync; use an isolated network instead',
    );
  document.set('cluster', testClusterName(cluster));
  for (const path of omittedSettings) if (document.hasIn(path)) document.deleteIn(path);
  return document.toString({ flowCollectionPadding: false, lineWidth: 0 });
}

/** Maintenance mode also prevents stops: a probe may find a resource that the original runs, such as a cloud address. */
export function testConfiguration(configuration: Configuration): Configuration {
  const { resources, constraints } = configuration;
  const devices = fenceDevicesIn(resources);
  const tickets = constraints.filter(({ kind }) => kind === 'ticket');
  const draft = new Draft(configuration);
  draft.remove([...tickets, ...configuration.alerts, ...devices].map(({ id }) => id));
  // It must not write to the original's backup location.
  for (const { service } of backupTargets(configuration)) assign(draft, service, 'meta', 'backup', undefined);
  return withClusterOptions(
    { ...draft.finish(), fencingLevels: [] },
    {
      'maintenance-mode': 'true',
      'stop-all-resources': 'true',
      'fencing-enabled': 'false',
      'fencing-watchdog-timeout': '0',
    },
  );
}
