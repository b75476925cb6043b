/** The file of a remote node, `remote.yaml`: who it is, its key, and what becomes of its services when nobody is heard. */
import { hostname } from 'node:os';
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
  port,
  strict,
  text,
} from '../../configuration/settings-file.ts';

const schema = Type.Object(
  {
    /** The cluster's name, as in the files of its members (`wire_name`, where it was renamed). */
    cluster: clusterName,
    /** As its connection is called in the cluster; the machine's name unless given. */
    node: Type.Optional(nodeName),
    key: Type.Optional(text),
    address: Type.Optional(text),
    port: Type.Optional(port),
    state: Type.Optional(text),
    run: Type.Optional(text),
    /** Where agents of this machine ask the cluster. */
    socket: Type.Optional(text),
    agents: Type.Optional(Type.Array(text, { maxItems: 64 })),
    environment_file: Type.Optional(text),
    on_lost: Type.Optional(Type.Enum(['keep', 'stop', 'reset'])),
    lost_after: Type.Optional(duration),
    log: Type.Optional(Type.Enum(['error', 'warn', 'info', 'debug'])),
  },
  strict,
);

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

/** Less would stop services for a restart of a member's daemon. */
const lostAfterMinMs = 15_000;

/** All that is wrong, with its lines. */
export function readRemoteFile(path: string): Result<RemoteSettings, readonly string[]> {
  const read = loadSettings(schema, path);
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
