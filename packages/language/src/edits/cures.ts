/** What cures a trouble: a label for a button, a draft, and the same for a shell. */
import { sh } from '@systole/kernel';
import type { Cure, Draft } from '@systole/api';

/** What does in a shell what a draft does. */
export function commandOf(draft: Draft): string {
  if ('lines' in draft) return draft.lines.map((line) => line.replace(/^(?:\s*#.*\n)*/, '$&systole ')).join('\n');
  if ('undo' in draft) return `systole history restore ${draft.undo}`;
  if ('whatIf' in draft) return whatIfCommand(draft.whatIf);
  switch (draft.act) {
    case 'cleanUp':
      return sh`systole resource cleanup ${draft.resource}` + (draft.node === undefined ? '' : sh` ${draft.node}`);
    case 'testDevice':
      return sh`systole stonith test ${draft.device}`;
    case 'fence':
      return sh`systole node fence ${draft.node} ${draft.action}`;
    case 'confirmDown':
      return sh`systole node clearstate ${draft.node}`;
    case 'forgetFencing':
      return sh`systole stonith cleanup ${draft.node}`;
  }
}

/** What an action is for: it has no difference that would say so. */
export function effectOf(draft: Extract<Draft, { act: string }>): string {
  switch (draft.act) {
    case 'cleanUp':
      return `The cluster forgets the failures of ${draft.resource}${draft.node === undefined ? '' : ` on ${draft.node}`}: they no longer keep it from a node.`;
    case 'testDevice':
      return `${draft.device} is asked whether it works. No node is fenced.`;
    case 'fence':
      return draft.action === 'on'
        ? `A fence device switches ${draft.node} on. It joins when its daemon starts.`
        : `A fence device ${draft.action === 'off' ? 'switches off' : 'resets'} ${draft.node}. Its services are not stopped first.`;
    case 'confirmDown':
      return `The cluster takes your word that ${draft.node} is off. If it is not, its services run twice and may damage their data.`;
    case 'forgetFencing':
      return `The status no longer tells of the fencing of ${draft.node}.`;
  }
}

function whatIfCommand({
  nodesFailed = [],
  nodesDown = [],
  nodesUp = [],
}: Extract<Draft, { whatIf: object }>['whatIf']): string {
  const flags = [
    ...nodesFailed.map((node) => sh` --node-fail ${node}`),
    ...nodesDown.map((node) => sh` --node-down ${node}`),
    ...nodesUp.map((node) => sh` --node-up ${node}`),
  ];
  return `systole simulate${flags.join('')}`;
}

const cure = (label: string, draft: Draft): Cure => ({ label, draft, command: commandOf(draft) });

/** The configuration language reads quotes as a shell does, so one quoted line serves both. */
const cureByLine = (label: string, line: string): Cure => cure(label, { lines: [line] });

export const cleanUp = (resource: string, node?: string): Cure =>
  cure(`Clean up ${resource}${node === undefined ? '' : ` on ${node}`}`, {
    act: 'cleanUp',
    resource,
    ...(node === undefined ? {} : { node }),
  });

export const testDevice = (device: string): Cure => cure(`Test ${device}`, { act: 'testDevice', device });
export const fenceAgain = (node: string): Cure => cure('Fence again', { act: 'fence', node, action: 'reboot' });
export const fenceNow = (node: string): Cure => cure('Fence now', { act: 'fence', node, action: 'reboot' });
export const switchOn = (node: string): Cure => cure('Switch it on', { act: 'fence', node, action: 'on' });
export const certainlyOff = (node: string): Cure => cure(`${node} is certainly off…`, { act: 'confirmDown', node });
export const forgetFencing = (node: string): Cure => cure('Forget it', { act: 'forgetFencing', node });
export const endStandby = (node: string): Cure => cureByLine(`Bring ${node} back`, sh`node online ${node}`);
export const endNodeMaintenance = (node: string): Cure => cureByLine('End maintenance', sh`node ready ${node}`);
export const endMaintenance = cureByLine('End maintenance', 'maintenance off');
export const startAll = cureByLine('Start all', 'configure property stop-all-resources=false');
export const start = (resource: string): Cure => cureByLine(`Start ${resource}`, sh`resource start ${resource}`);
export const manage = (resource: string): Cure => cureByLine(`Manage ${resource}`, sh`resource manage ${resource}`);
export const endResourceMaintenance = (resource: string): Cure =>
  cureByLine('End maintenance', sh`resource maintenance ${resource} off`);
export const takeBack = (what: 'ban' | 'preference', resource: string): Cure =>
  cureByLine(`Take the ${what} back`, sh`resource clear ${resource}`);
