/**
 * A remote node's configuration file, `remote.yaml`: its identity, its key, and what happens to its services when it
 * loses contact.
 */
import { hostname } from 'node:os';
import { strictObject } from '@systole/api/strict-object';
import { remotePort } from '@systole/cib';
import { formatDuration, type Result } from '@systole/kernel';
import { Type } from 'typebox';
import { checkHost } from '../../configuration/check-addresses.ts';
import { readEnvironmentFile } from '../../configuration/environment-file.ts';
import {
  clusterName,
  duration,
  loadSettings,
  nodeName,
  optional,
  port,
  required,
  text,
} from '../../configuration/settings-file.ts';

export const remoteSchema = strictObject({
  cluster: required(clusterName, 'Cluster name, or its `wire_name` if it was renamed.'),
  node: optional(nodeName, 'Name of this node in the cluster.', 'The short host name'),
  key: optional(text, 'File that contains the output of `systole remote key`.', '`remote-key`, next to this file'),
  address: optional(text, 'IP address to listen on.', 'All addresses'),
  port: optional(port, 'TCP port to listen on.', '`5417`'),
  state: optional(text, 'Directory for state that must survive a reboot.', '`/var/lib/systole-remote`'),
  run: optional(text, 'Directory for state that is cleared at boot.', '`/run/systole-remote`'),
  socket: optional(text, 'Unix socket through which agents query the cluster.', '`/run/systole/systole.sock`'),
  agents: optional(Type.Array(text, { maxItems: 64 }), 'Additional directories to search for agents.'),
  environment_file: optional(text, 'File of `NAME=value` lines for agents, as in `systole.yaml`.'),
  on_lost: optional(
    Type.Enum(['keep', 'stop', 'reset']),
    'What to do after `lost_after` without contact to any member: keep the services running, stop them, or reset the machine.',
    '`keep`',
  ),
  lost_after: optional(duration, 'Time without contact after which `on_lost` applies, at least 15 s.', '`60s`'),
  log: optional(Type.Enum(['error', 'warn', 'info', 'debug']), 'Minimum level of logged events.', '`info`'),
});

export interface RemoteSettings {
  readonly cluster: string;
  readonly node: string;
  readonly key: string;
  readonly address: string;
  readonly port: number;
  readonly state: string;
  readonly run: string;
  readonly socket: string;
  readonly agents: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly onLost: 'keep' | 'stop' | 'reset';
  readonly lostAfterMs: number;
  readonly logLevel: 'error' | 'warn' | 'info' | 'debug';
  readonly warnings?: readonly string[];
}

/** A shorter time would stop services whenever a member's daemon restarts. */
const lostAfterMinMs = 15_000;

/** Reads the file, and reports all problems with their line numbers. */
export function readRemoteFile(path: string): Result<RemoteSettings, readonly string[]> {
  const read = loadSettings(remoteSchema, path);
  if (!read.ok) return read;
  const file = read.value;
  const { written, absolute } = file;
  const lostAfterMs = file.duration(['lost_after'], written.lost_after) ?? 60_000;
  if (lostAfterMs < lostAfterMinMs)
    file.refuse(
      ['lost_after'],
      `is ${formatDuration(lostAfterMs)}, and must be at least ${formatDuration(lostAfterMinMs)}`,
    );
  checkHost(file, ['address'], written.address);
  return file.result({
    cluster: written.cluster,
    node: written.node ?? hostname().replace(/\..*/, ''),
    key: absolute(written.key ?? 'remote-key'),
    address: written.address ?? '::',
    port: written.port ?? remotePort,
    state: absolute(written.state ?? '/var/lib/systole-remote'),
    run: absolute(written.run ?? '/run/systole-remote'),
    socket: absolute(written.socket ?? '/run/systole/systole.sock'),
    agents: (written.agents ?? []).map(absolute),
    environment: readEnvironmentFile(file),
    onLost: written.on_lost ?? 'keep',
    lostAfterMs,
    logLevel: written.log ?? 'info',
    warnings: file.warnings,
  });
}
