/** Builds the node's configuration from the configuration file, the keys and the agent paths. */
import { availableParallelism } from 'node:os';
import { basename } from 'node:path';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import { protocolRange } from '@systole/messaging';
import type { DaemonConfiguration } from '../configuration/configuration.ts';
import type { NodeConfiguration } from '@systole/node';
import { quorumSettings } from './quorum-device/quorum-settings.ts';

/** Concurrent probes per CPU. A probe spends most of its time starting programs. */
const probesAProcessor = 2;

type Prepared = Pick<NodeConfiguration, 'places'> &
  Pick<NodeConfiguration['messaging'], 'keys' | 'links'> & {
    readonly rotation: NodeConfiguration['rotation'] | undefined;
  };

/** The watchdog timeout from the configuration file or, if it is not set there, from the driver through sysfs. */
function watchdogOf({ watchdog, watchdogS }: DaemonConfiguration): Pick<NodeConfiguration, 'watchdogMs'> {
  if (watchdog === undefined) return { watchdogMs: 0 };
  const countdownS = watchdogS ?? driversCountdownS(watchdog);
  return countdownS === undefined ? {} : { watchdogMs: 1000 * countdownS };
}

function driversCountdownS(device: string): number | undefined {
  const name = basename(device) === 'watchdog' ? 'watchdog0' : basename(device);
  const seconds = Number(textOrEmpty(`/sys/class/watchdog/${name}/timeout`));
  return seconds > 0 ? seconds : undefined; // not every kernel or device exposes it
}

export function nodeConfigurationOf(
  configuration: DaemonConfiguration,
  { keys, rotation, links, places }: Prepared,
): NodeConfiguration {
  return {
    self: configuration.node,
    nodes: configuration.nodes,
    ...(configuration.initialGraceMs === undefined ? {} : { initialGraceMs: configuration.initialGraceMs }),
    ...(configuration.initialSelfHealing === true && { initialSelfHealing: true }),
    messaging: {
      clusterName: configuration.wireName,
      keys,
      links,
      linkMode: configuration.linkMode,
      timing: configuration.timing,
      messageBytesMax: configuration.messageBytesMax,
      protocol: protocolRange,
    },
    ...(rotation === undefined ? {} : { rotation }),
    quorum: quorumSettings(configuration),
    places,
    probesAtOnce: probesAProcessor * availableParallelism(),
    ...(configuration.isOverCorosync ? { outdatedQuorumMs: 2 * configuration.timing.suspectMs } : {}),
    ...watchdogOf(configuration),
  };
}
