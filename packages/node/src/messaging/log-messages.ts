/** Turns messaging's events into log messages for operators, each with a level. */
import { previousRelease } from '@systole/crm';
import type { Report } from '@systole/kernel';
import { laggardHoldMs } from '@systole/messaging';

type Fields = Readonly<Record<string, unknown>>;

interface LogMessage {
  readonly level: Report['level'];
  readonly text: string;
}

/** `nameOf` maps node ids to names. Events that matter only to developers are logged at `debug`. */
export function describeMessagingEvent(event: string, fields: Fields, nameOf: (id: number) => string): LogMessage {
  const node = (field = 'node'): string => nameOf(Number(fields[field]));
  const peer = node('peer');
  const link = String(fields['link']);
  switch (event) {
    case 'clockSkew':
      return warn(
        `the clock of ${node()} is ${seconds(fields['skewMs'])} ${Number(fields['skewMs']) < 0 ? 'behind' : 'ahead'}: date rules and merged logs require synchronized clocks; set up NTP`,
      );
    case 'clockSkewGone':
      return info(`the clock of ${node()} is synchronized again`);
    case 'unknownKey':
      return warn(
        `datagrams from ${node()} are encrypted with key ${String(fields['keyId'])}, but this node has ${list(fields['known'])}: ` +
          'one of the two nodes missed a key rotation; copy the key file from a current member and restart systoled',
      );
    case 'peerLinkDown':
      return warn(`link ${link} to ${peer} is down`);
    case 'peerLinkUp':
      return info(`link ${link} to ${peer} is up`);
    case 'linkDown':
      return warn(`link ${link} of this node is down: its address or interface is gone`);
    case 'linkUp':
      return info(`link ${link} of this node is up`);
    case 'linkFailing':
      return warn(`sending on link ${link} fails: ${String(fields['code'])}`);
    case 'multicastLost':
      return warn(
        `multicast on link ${link} no longer reaches ${peer}; falling back to unicast. A common cause is a switch with IGMP snooping but no querier`,
      );
    case 'multicastBack':
      return info(`multicast on link ${link} reaches ${peer} again`);
    case 'pathSwallowsLargePackets':
      return warn(
        `link ${link} to ${peer} drops packets of ${String(fields['size'])} bytes; using ${String(fields['reducedTo'])}. Check that the MTU is the same along the whole path`,
      );
    case 'pathTakesLargePackets':
      return info(`link ${link} to ${peer} carries large packets again`);
    case 'paused':
      return warn(`this node was paused for ${String(fields['gapMs'])} ms`);
    case 'clockStepped':
      return warn(
        `the clock jumped forward by ${seconds(fields['aheadMs'])}: this machine was suspended, or its clock was set; confirming quorum again`,
      );
    case 'laggard':
      return warn(
        `${node()} is too slow to acknowledge messages; removed from the membership for ${laggardHoldMs / 1000} s`,
      );
    case 'readmissionDelayed':
      return warn(
        `${node()} was lost ${String(fields['departures'])} times recently and is quarantined for ${seconds(fields['delayMs'])}; to admit it now, run systole node readmit ${node()}`,
      );
    case 'noCommonProtocol':
      return warn(
        fields['release'] === 'earlier'
          ? `${node()} runs a release older than ${previousRelease.version}, and cannot share a cluster with this node: install ${previousRelease.version} on it first`
          : `${node()} runs a later release that is incompatible with this one: upgrade this node`,
      );
    case 'duplicateNode':
      return {
        level: 'error',
        text: `another machine, ${String(fields['from'])}, uses this node's name: give it a different name, or switch it off`,
      };
    case 'nameClaimed':
      return warn(
        `another machine, ${String(fields['from'])}, claims the name ${node()}, which belongs to ${String(fields['holder'])}. It is refused: give it a different name or switch it off. ` +
          `If it replaces the original machine and that one is certainly off, run systole node readmit ${node()}`,
      );
    case 'nameTaken':
      return {
        level: 'error',
        text: `${node('by')} reports that another machine is in the cluster under this node's name: this machine stays idle. Give it a different name (the node setting in its configuration file), or switch one of the two off`,
      };
    case 'superseded':
      return {
        level: 'error',
        text: `${node('by')} reports that the cluster was restored from a backup without this machine: this node stops its resources and stays idle. For how to rejoin, or to resume the old cluster, run systole status`,
      };
    case 'nameAsked':
      return info("this node's address has changed: checking whether another machine uses its name");
    case 'nameFree':
      return info("no other machine uses this node's name: joining the cluster");
    case 'diskIsOld':
      return warn(
        'the state on this disk is older than what this node has promised its peers: the disk is a copy or was restored from a backup. The missing state is fetched from the other nodes',
      );
    case 'viewNumberTooLow':
      return info(
        "forming the membership again, to get the quorum device's vote or to release a lease that is no longer needed",
      );
    case 'membershipTimedOut':
      return {
        level: 'error',
        text: `the membership change did not finish within ${seconds(fields['afterMs'])}: this node applies no-quorum-policy on its own and tries again in ${seconds(fields['isolationMs'])}; check the network with "systole net status"`,
      };
    case 'diskFailed':
      return { level: 'error', text: 'this node cannot store changes: its disk is failing or full' };
    case 'unreliableTooLarge':
      return { level: 'error', text: `a message of ${String(fields['bytes'])} bytes cannot be sent unordered` };
    case 'attempt':
      return { level: 'debug', text: `proposes view ${String(fields['view'])}${evidence(fields['evidence'], nameOf)}` };
    default:
      return { level: 'debug', text: event };
  }
}

const warn = (text: string): LogMessage => ({ level: 'warn', text });
const info = (text: string): LogMessage => ({ level: 'info', text });

const seconds = (ms: unknown): string => `${(Math.abs(Number(ms)) / 1000).toFixed(1)} s`;

const list = (value: unknown): string => {
  const all = Array.isArray(value) ? value.map(String) : [];
  return all.length === 1 ? `key ${all[0] ?? ''}` : `keys ${all.join(', ')}`;
};

/** Formats why nodes are left out of a proposed view: the cause, the time since each was heard, and the limit. */
function evidence(value: unknown, nameOf: (id: number) => string): string {
  const rows = (Array.isArray(value) ? value : []) as readonly Fields[];
  return rows
    .map(
      ({ node, cause, silenceMs, limitMs }) =>
        ` without ${nameOf(Number(node))}: ${String(cause)}, silent ${String(silenceMs)} ms, limit ${String(limitMs)}`,
    )
    .join(';');
}
