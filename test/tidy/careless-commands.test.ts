/**
 * Every shell command is classified by what it can do to a cluster at the worst moment. A new command that changes the
 * cluster belongs in the plans of the careless simulated operator (`packages/simulator/src/plan/careless-operator.ts`).
 */
import { expect, test } from 'vitest';
import { planFor, quickLimits } from '../../packages/simulator/src/plan/plan-from-seed.ts';
import { offeredCommands } from './offered-commands.ts';

/** Lists of commands, separated by commas. `a b|c` stands for `a b` and `a c`. */
type Commands = Readonly<Record<string, string>>;

/** By the simulated command that runs the same procedure, or sends the same kind of request. */
const simulated: Commands = {
  'procedure add': 'cluster add|join',
  'procedure replace': 'cluster replace',
  'procedure remove': 'cluster remove, node delete',
  'procedure address': 'cluster address, net link update',
  'procedure cancel': 'cluster cancel',
  'procedure restart': 'cluster restart|start',
  'procedure stop': 'cluster stop',
  'procedure prove': 'stonith prove',
  'procedure crashTest': 'cluster crash_test',
  'procedure fence': 'node fence|power, stonith fence',
  reboot: 'node reboot',
  restore: 'restore',
  renameCluster: 'cluster rename',
  heartbeat: 'net set',
  addLink: 'net link add',
  removeLink: 'net link remove',
  rotateKey: 'key rotate',
  votes: 'quorum votes',
  tieRule: 'quorum set',
  quorumDevice: 'quorum device add|remove',
  standby: 'node standby|attribute|status-attr|utilization, configure node',
  online: 'node online',
  maintenance: 'node maintenance|ready, maintenance on|off, configure property',
  managed: 'resource manage|unmanage|maintenance|meta|utilization',
  start: 'resource start|promote',
  stop: 'resource stop|safe-stop|demote',
  begin: 'resource restart|move|relocate',
  move: 'resource ban, configure location',
  clear: 'resource clear',
  cleanUp: 'resource cleanup|failcount',
  refresh: 'resource refresh',
  parameter: 'resource param|secret|trace|untrace, configure set',
  create: 'configure primitive|group|clone|bundle, remote add',
  delete: 'configure delete|erase|modgroup',
  rename: 'configure rename',
  // The daemon sees each of these as a change of the CIB, and applies the same admission control.
  import: `apply, cib import|commit, history restore, configure apply|load|filter|edit|xml|commit|undo|upgrade,
    configure colocation|order|rsc_ticket|rsc_template|rsc_defaults|op_defaults|monitor|default-timeouts|fencing_topology|tag`,
};

/** By reason. */
const harmless: Commands = {
  'only reads, and at most writes its result to a file': `status, resilience, diff, backup, verify, simulate, explain, rule,
    availability, report, ls, pwd, help, completion, cluster status|health|wait_for_startup|diff, node show, remote key|check,
    resource status|locate|logs|constraints|operations|scores, cib export|list|diff, ra classes|list|providers|info|validate,
    configure show|save|graph|diff|simulate|verify|get-property|describe|schema|validate-all, quorum status, sbd status,
    history events|resource|node|latest|transitions|transition|graph|peinputs|configurations|info|show|diff|fencing,
    net status|get|record, net link show, stonith list|level|verify|history|devices|test, site ticket show, key status,
    takeover check|watch, import keepalived|ldirectord, options show, script list|show|verify|run`,
  "changes only the shell's session, settings or shadow copies": `cd, up, quit, configure refresh, cib new|use|reset|delete,
    history limit|setnodes|exclude, options set|editor|pager|output|wait|format|save|reset`,
  'creates a credential, which has no effect until another command uses it': 'cluster token, key generate, site key',
  'affects who has access or is notified, and no membership or placement': `console enable|disable|link|end,
    metrics enable|disable, alert test, configure alert|role|acl_target|acl_group`,
  'writes a new agent, which no resource uses yet': 'ra new',
  'only decides whether the daemon starts at the next boot': 'cluster enable|disable',
  'deletes records of finished operations': 'stonith cleanup',
};

/** These can do harm, and law S41 cannot judge them. By reason. */
const outsideTheLaw: Commands = {
  'overrides a safety rule, because the operator vouches for something that the cluster cannot check': `node clearstate|readmit,
    stonith confirm|trust, quorum proceed|force, site ticket seize`,
  "acts on this machine's files, disks or agents without going through the daemon": `cluster init, ra test, maintenance action,
    sbd configure|message|purge, sbd device add|remove`,
  'coordinates several clusters, and the simulator runs one':
    'site ticket grant|move|revoke|standby|activate|delete|guard',
  'needs a running Pacemaker or keepalived': 'takeover begin|switch|finish|keepalived|back|forget',
};

const expand = (list: string): readonly string[] =>
  list.split(/,\s+/).flatMap((entry) => {
    const words = entry.split(' ');
    return (words.pop() ?? '').split('|').map((last) => [...words, last].join(' '));
  });

test('every command is classified exactly once', () => {
  const classified = [simulated, harmless, outsideTheLaw].flatMap((commands) =>
    Object.values(commands).flatMap(expand),
  );
  expect(classified.toSorted()).toEqual(offeredCommands.toSorted());
});

test('the careless operator runs every command that is listed as simulated', () => {
  const drawn = Array.from({ length: 1500 }, (_, seed) => planFor(seed, { ...quickLimits, isCareless: true }))
    .flatMap(({ entries }) => entries)
    .flatMap(({ fault }) => (fault.kind === 'operator' ? [fault.command] : []))
    .map((command) => (command.type === 'procedure' ? `procedure ${command.kind}` : command.type));
  expect(Object.keys(simulated).filter((name) => !drawn.includes(name))).toEqual([]);
});
