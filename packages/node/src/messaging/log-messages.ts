/** What messaging reports, in words and with a level: an event's name and its facts become a line that an operator can use. */
import type { Report } from '@systole/crm';
import { laggardHoldMs } from '@systole/messaging';

type Fields = Readonly<Record<string, unknown>>;

interface LogMessage {
  readonly level: Report['level'];
  readonly text: string;
}

/** `nameOf` gives the node's name for a number. Events that matter only to developers stay at `debug`. */
export function describeMessagingEvent(event: string, fields: Fields, nameOf: (id: number) => string): LogMessage {
  const node = (field = 'node'): string => nameOf(Number(fields[field]));
  const peer = node('peer');
  const link = String(fields['link']);
  switch (event) {
    case 'clockSkew':
      return warn(
        `the clock of ${node()} is ${seconds(fields['skewMs'])} ${Number(fields['skewMs']) < 0 ? 'behind' : 'ahead'}: rules with dates and logs of several nodes need common time; set up NTP`,
      );
    case 'clockSkewGone':
      return info(`the clock of ${node()} agrees again`);
    case 'unknownKey':
      return warn(
        `datagrams in the name of ${node()} are sealed with key ${String(fields['keyId'])}, and this node has ${list(fields['known'])}: ` +
          'one of the two has missed a change of the cluster key; copy the key file from a node that is a member, and start systoled again',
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
        `multicast on link ${link} does not reach ${peer} any more; unicast is used. A switch that snoops IGMP without a querier does that`,
      );
    case 'multicastBack':
      return info(`multicast on link ${link} reaches ${peer} again`);
    case 'pathSwallowsLargePackets':
      return warn(
        `link ${link} to ${peer} drops packets of ${String(fields['size'])} bytes; using ${String(fields['reducedTo'])}. Is the MTU the same everywhere?`,
      );
    case 'pathTakesLargePackets':
      return info(`link ${link} to ${peer} takes large packets again`);
    case 'paused':
      return warn(`this node was paused for ${String(fields['gapMs'])} ms`);
    case 'clockStepped':
      return warn(
        `the clock went ${seconds(fields['aheadMs'])} ahead at once: this machine slept, or the clock was set; quorum is confirmed anew`,
      );
    case 'laggard':
      return warn(
        `${node()} is too slow to acknowledge messages; removed from the membership for ${laggardHoldMs / 1000} s`,
      );
    case 'readmissionDelayed':
      return warn(
        `${node()} was lost ${String(fields['departures'])} times lately: it may come back in ${seconds(fields['delayMs'])}; systole node readmit ${node()} lets it in now`,
      );
    case 'noCommonProtocol':
      return warn(
        fields['release'] === 'earlier'
          ? `${node()} runs an earlier release, which does not know the remote nodes or bundles of this cluster: it is not let in. Install this release there`
          : `${node()} runs a later release, which this one does not understand: install that release here`,
      );
    case 'duplicateNode':
      return {
        level: 'error',
        text: `another machine, ${String(fields['from'])}, runs as this same node: give it a name of its own, or switch it off`,
      };
    case 'nameClaimed':
      return warn(
        `another machine, ${String(fields['from'])}, calls itself ${node()}; that is ${String(fields['holder'])}. It has to wait: give it a name of its own or switch it off. ` +
          `If it is to take the place of the other, which is certainly off: systole node readmit ${node()}`,
      );
    case 'nameTaken':
      return {
        level: 'error',
        text: `another machine is this node in the cluster, says ${node('by')}: this one waits and does nothing. Give it a name of its own (node in its file), or switch one of the two off`,
      };
    case 'nameAsked':
      return info(
        'this node was at another address before: it asks the others first whether another machine has its name',
      );
    case 'nameFree':
      return info('the name of this node is free: it joins the others');
    case 'diskIsOld':
      return warn(
        'what is on this disk is older than what this node has promised the others: it is a copy, or was restored. What is missing comes from the others',
      );
    case 'viewNumberTooLow':
      return info(
        `the quorum device has voted for a view ${String(fields['mustExceed'])} before: the same members form one with a higher number`,
      );
    case 'membershipTimedOut':
      return {
        level: 'error',
        text: `the membership change did not finish within ${seconds(fields['afterMs'])}: this node applies no-quorum-policy on its own and tries again in ${seconds(fields['isolationMs'])}; check the network with "systole net status"`,
      };
    case 'diskFailed':
      return { level: 'error', text: 'this node cannot store changes: its disk fails or is full' };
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

/** `view 41 without c: silent 351 ms, limit 350`. */
function evidence(value: unknown, nameOf: (id: number) => string): string {
  const rows = (Array.isArray(value) ? value : []) as readonly Fields[];
  return rows
    .map(
      ({ node, cause, silenceMs, limitMs }) =>
        ` without ${nameOf(Number(node))}: ${String(cause)}, silent ${String(silenceMs)} ms, limit ${String(limitMs)}`,
    )
    .join(';');
}
