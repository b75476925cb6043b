/**
 * Gives the same commands to the stand-ins in `packages/ra/test/volume` and to the real tools, and compares the exit codes and the
 * parts of the output that the volume agent reads.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { inSync, type Machine, ownId, recordId, useMachines } from '../../packages/ra/test/volume/machine.ts';
import { Lab } from '../lab/cluster.ts';
import { KernelMachine } from '../lab/kernel-machine.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const { stopped } = useMachines();
const timeoutMs = 600_000;

/** A command, with a pattern for the words of its output that matter. Otherwise only its exit code is compared. */
type Call = string | readonly [command: string, words: RegExp];
/** Something that happens outside the tools, such as an action of the peer. */
interface Event {
  readonly real: string;
  readonly standIn: string;
}
type Step = Call | Event;

const isEvent = (step: Step): step is Event => typeof step === 'object' && 'real' in step;
const commandOf = (call: Call): string => (typeof call === 'string' ? call : call[0]);

function scriptOf(steps: readonly Step[], side: keyof Event): string {
  const lines = steps.map((step) =>
    isEvent(step) ? `{ ${step[side]}\n} >/dev/null 2>&1` : `{ ${commandOf(step)}\n} 2>/dev/null; echo "=== $?"`,
  );
  return lines.join('\n');
}

function transcriptOf(steps: readonly Step[], output: string): readonly string[] {
  const results = [...output.matchAll(/([^]*?)=== (\d+)/gu)];
  return steps
    .flatMap((step) => (isEvent(step) ? [] : [step]))
    .map((call, index) => {
      const [, text = '', code = 'not run'] = results[index] ?? [];
      const words = typeof call === 'string' ? [] : (text.match(new RegExp(call[1], 'gmu')) ?? []);
      return `${[code, ...words].join(' ')} from: ${commandOf(call)}`;
    });
}

const standInTranscript = (node: Machine, steps: readonly Step[]): readonly string[] =>
  transcriptOf(steps, node.shell(scriptOf(steps, 'standIn')).stdout);

const anything = /\S+/u;
const storing = (file: string, values: object): string =>
  `printf "%s='%s'\\n" ${Object.entries(values)
    .flatMap(([name, value]) => [name, `'${value}'`])
    .join(' ')} >>stand-ins/${file}`;

// --- DRBD, disks and file systems ---

const metadata = (command: string): string => `drbdmeta --force 100 v08 $disk internal ${command}`;
const drbdadm = (command: string): string => `drbdadm -c $top/run/drbd.conf ${command} systole-wiki`;
const state: Call = [
  'drbdsetup events2 --now --statistics systole-wiki',
  /(?<= )(?:role|suspended|connection|disk|size|replication|peer-disk):\S+|exists -$/u,
];
const findId: Call = ['blkid -p --size $(blockdev --getsize64 $disk) -n drbd -s UUID -o value $disk', anything];
const signatures: Call = ['wipefs --noheadings --output TYPE $disk | sort', anything];
/** Whether the copy is blank, and its flags for "consistent" and "up to date". */
const generation = /^0{15}4|(?<=^(?:\w{16}:){4})\d:\d/u;
const firstGeneration = '1a2b3c4d5e6f7000:0:0:0:1:1';
const handlerExits = (code: number): string => `echo 'exit ${code}' >$top/run/handler`;
const attach = [drbdadm('new-resource'), drbdadm('new-minor'), drbdadm('attach')];
const mountDevice = 'mount -t ext4 -o dirsync,errors=remount-ro $top/dev/drbd100 $top/run/volume';

const configure = `cat >$top/etc/drbd.d/systole-wiki.res <<END
resource systole-wiki {
  device minor 100;
  meta-disk internal;
  disk { fencing resource-and-stonith; }
  net { protocol C; connect-int 1; }
  handlers {
    fence-peer ". $top/run/handler";
  }
  on "n1" { address ipv4 127.0.0.1:7800; disk "$disk"; }
  on "n2" { address ipv4 127.0.0.2:7800; disk "/dev/null"; }
}
END
printf 'global { usage-count no; }\\ninclude "%s";\\n' $top/etc/drbd.d/systole-wiki.res >$top/run/drbd.conf`;

/** The peer is a second device in the same kernel, with a copy of the disk. */
const startPeer = `drbdsetup new-resource peer; drbdsetup new-minor peer 101 0; drbdmeta 101 v08 $peer internal apply-al
drbdsetup attach 101 $peer $peer internal; drbdsetup connect peer 127.0.0.2:7800 127.0.0.1:7800 --protocol=C --connect-int=1`;

/** The device then grows to the size that both disks allow. */
const peerConnects: Event = {
  real: `${startPeer}
timeout 60 sh -c 'until drbdsetup dstate 100 | grep UpToDate/UpToDate; do sleep 0.2; done'`,
  standIn: `${storing('drbd', { ...inSync, peerRole: 'Secondary', sizeKib: 131_032 })}; ${storing('disks/sdb', { sectors: 262_064 })}`,
};

const setUp: readonly Step[] = [
  'modprobe drbd',
  ['lsblk --raw --noheadings --paths --output NAME,SIZE,PKNAME --bytes | grep "^$disk "', / \d+ $/u],
  findId,
  signatures,
  metadata('get-gi'),
  metadata('create-md'),
  [metadata('read-dev-uuid'), anything],
  [metadata('get-gi'), generation],
  signatures,
  metadata(`write-dev-uuid ${ownId}`),
  findId,
  'mkfs.ext4 -q -F -b 4096 -m 1 -E nodiscard $disk 64M',
  signatures,
  metadata('apply-al'),
  `${metadata('dump-md')} | sed 's/^la-size-sect .*/la-size-sect 131072;/' >$top/run/metadata`,
  metadata('restore-md $top/run/metadata'),
  metadata(`set-gi ${firstGeneration}`),
  [metadata('get-gi'), /^(?:\w{16}:){4}\d:\d/u],
  'mkdir $top/run/volume $top/run/directory',
  'mountpoint -q $top/run/volume',
  'mount -t ext4 $disk $top/run/volume && mkdir -p $top/run/volume/data',
  'mountpoint -q $top/run/volume',
  'wipefs --all --no-act $disk',
  'umount $top/run/volume',
  'umount $top/run/volume',
  'wipefs --all --no-act $disk',
  `${metadata('check-resize')} && grep -q ${ownId} $top/var/lib/drbd/drbd-minor-100.lkbd`,
  { real: 'dd if=$disk of=$peer bs=1M conv=sparse,fsync', standIn: ':' },
];

const withPeer: readonly Step[] = [
  configure,
  state,
  'drbdsetup primary 100',
  ...attach,
  state,
  findId,
  'wipefs --all --no-act $disk',
  metadata('create-md'),
  ['drbdsetup get-gi 100', generation],
  handlerExits(1),
  'drbdsetup primary 100',
  mountDevice,
  drbdadm('connect'),
  drbdadm('connect'),
  state,
  peerConnects,
  state,
  'drbdsetup primary 100',
  mountDevice,
  'mount --bind $top/run/volume/data $top/run/directory',
  ['grep " 147:100 " $top/proc/self/mountinfo', /147:100 \S+|- ext4 \S+ r[ow]/u],
  ['dumpe2fs -h $top/dev/drbd100', /^Block (?:count|size): +\d+/u],
  'mkdir $top/run/volume/new && sync -f $top/run/volume && blockdev --flushbufs $disk',
  ['debugfs -c -R logdump $disk', /^Journal starts at block (?=[1-9]\d*, transaction \d+$)|end of journal/u],
  "debugfs -c -R logdump $disk | grep '^Found expected sequence [0-9]*, type .*commit block'",
  'drbdsetup secondary 100',
  drbdadm('outdate'),
  'drbdsetup verify 100 --start=0s --stop=2048s',
  drbdadm('net-options --verify-alg=sha256'),
  'drbdsetup verify 100 --start=0s --stop=2048s',
  'umount --all-targets --recursive $top/dev/drbd100',
  'drbdsetup secondary 100',
  drbdadm('disconnect --force'),
  { real: 'drbdsetup down peer', standIn: ':' },
  state,
];

const alone: readonly Step[] = [
  'drbdsetup primary 100',
  'drbdsetup down systole-wiki',
  'drbdsetup down systole-wiki',
  ...attach,
  state,
  handlerExits(4),
  'drbdsetup primary 100',
  state,
  ['drbdsetup get-gi 100', generation],
  'drbdsetup down systole-wiki',
  ...attach,
  state,
  drbdadm('outdate'),
  state,
  'drbdsetup primary 100',
  'drbdsetup primary 100 --force',
  state,
  'drbdsetup down systole-wiki',
];

const afterEnlarging: readonly Step[] = [
  {
    real: 'truncate -s 160M /run/disk; losetup --set-capacity $disk',
    standIn: `dd if=/dev/null of=$disk bs=1M seek=160; ${storing('disks/sdb', { enlarged: 'yes' })}`,
  },
  findId,
  metadata('check-resize'),
  findId,
  metadata('apply-al'),
  metadata('set-gi 0000000000000004:0:0:0:0:0:0:0:0:0:0'),
  [metadata('get-gi'), generation],
  'wipefs --all --types ext4 $disk',
  signatures,
  'wipefs --all $disk',
  signatures,
  findId,
];

const createDisks: Event = {
  real: 'modprobe loop; truncate -s 128M /run/disk /run/peer; top= disk=$(losetup -f --show /run/disk) peer=$(losetup -f --show /run/peer)',
  standIn: 'top=. disk=./dev/sdb',
};

const storage: readonly Step[] = [createDisks, ...setUp, ...withPeer, ...alone, ...afterEnlarging];

const withoutKernel = notHere ?? needs('/usr/bin/linux.uml', '/usr/bin/socat', '/usr/sbin/drbdadm').unmet;

async function realTranscript(steps: readonly Step[]): Promise<readonly string[]> {
  const lab = await Lab.open({
    nodes: ['n1'],
    build: (node, { network, folder }) =>
      new KernelMachine(node, { networks: [network], folder: join(folder, node), number: 1 }),
  });
  try {
    const { stdout } = await lab.machine('n1').tryRun(['sh', '-c', scriptOf(steps, 'real')], { timeoutMs });
    return transcriptOf(steps, stdout);
  } finally {
    await lab.close();
  }
}

const onKernel = { ...skipIf(withoutKernel), timeout: timeoutMs };

test("the stand-ins for DRBD's tools and for the disks behave like the real ones", onKernel, async () => {
  expect(standInTranscript(stopped().addDisk('sdb'), storage)).toEqual(await realTranscript(storage));
});

test(
  'as in the simulator, a primary that has lost its disk refuses a peer that missed its writes',
  onKernel,
  async () => {
    const steps: readonly Step[] = [
      createDisks,
      ...setUp,
      configure,
      ...attach,
      handlerExits(4),
      'drbdsetup primary 100',
      'dd if=/dev/zero of=/dev/drbd100 bs=4k count=1 oflag=direct',
      'drbdsetup detach 100 --force',
      drbdadm('connect'),
      startPeer,
      "timeout 60 sh -c 'until grep 100:.cs:StandAlone /proc/drbd; do sleep 0.2; done'",
      ['grep 100: /proc/drbd; dmesg', /(?<=ro:)Primary|(?<=ds:)Diskless|Can only connect to data/u],
    ];
    expect((await realTranscript(steps)).slice(-2)).toEqual([
      expect.stringMatching(/^0 from/u),
      expect.stringMatching(/^0 Primary Diskless Can only connect to data/u),
    ]);
  },
);

test(
  "DRBD cannot reconnect while the agent's routing rules block its port, and does afterwards",
  onKernel,
  async () => {
    const agent = `runtime=/run peer_address=127.0.0.2 port=7800 strict=; . ${root}/packages/ra/agents/volume/port.sh
is_connected() { false; }; read_state_in_handler() { :; }; forget() { rm /run/$1; }`;
    const until = (text: string): string =>
      `timeout 60 sh -c 'until grep "100:.${text}" /proc/drbd; do sleep 0.2; done'`;
    const handshakes = 'dmesg | grep -c "systole-wiki: Handshake successful"';
    const ends = '127.0.0.2:7800 127.0.0.1:7800';
    const steps: readonly Step[] = [
      createDisks,
      ...setUp,
      configure,
      ...attach,
      drbdadm('connect'),
      peerConnects,
      // The peer has a local address here, so the local table must come after the agent's rules, which follow the first rule.
      'ip rule add preference 100 lookup local && ip rule delete preference 0 && ip rule add preference 0 fwmark 1 lookup local',
      `printf '%s\\n' '${agent}' >/run/agent; echo '. /run/agent; block_port && exit 4' >/run/handler`,
      'drbdsetup primary 100',
      `drbdsetup disconnect ${ends} --force`,
      until('.*UpToDate/Outdated C r'),
      'dd if=/dev/zero of=/dev/drbd100 bs=4k count=1 oflag=direct',
      `drbdsetup connect peer ${ends} --protocol=C --connect-int=1`,
      ['sleep 10; cat /proc/drbd; ip rule list', /(?<=cs:)\w+|[sd]port 7800 unreachable/u],
      [handshakes, /\d+/u],
      '(. /run/agent; unblock_port)',
      `timeout 60 sh -c 'until [ $(${handshakes}) -gt 1 ]; do sleep 0.2; done'`,
    ];
    const results = (await realTranscript(steps)).slice(-11).map((line) => line.replace(/ from: .*/su, ''));
    const blocked = '0 WFConnection WFConnection dport 7800 unreachable sport 7800 unreachable';
    expect(results).toEqual([...Array.from({ length: 7 }, () => '0'), blocked, '0 1', '0', '0']);
  },
);

// --- the cluster ---

const copies = (words: string): Call => [`systole-copies ${words} | sed 's/-since-[0-9]*//'`, anything];
const query = copies('sole-copy wiki');
/** The stand-in's IDs lack the time of the first claim. */
const currentId = "$(systole-copies sole-copy wiki | cut -d ' ' -f 2)";
const claim = (node: string, id: string, nonce: string): string =>
  `systole-copies claim wiki ${node} ${id} ${nonce} forced 7 >/dev/null`;
const release = (node: string, id: string): string => `systole-copies release wiki ${node} ${id} >/dev/null`;
const attributeValue = /value=".*"/u;

const withQuorum: readonly Step[] = [
  query,
  claim('n1', '-', 'a'),
  claim('n1', '-', 'b'),
  query,
  claim('n1', `${recordId}-other`, 'b'),
  claim('n2', currentId, 'b'),
  claim('n1', currentId, 'b'),
  release('n1', `${recordId}-a`),
  release('n2', currentId),
  query,
  release('n1', currentId),
  query,
  'crm_attribute --promotion=wiki-volume:0 -v -INFINITY',
  'crm_attribute --promotion=wiki-volume:0 -D',
  'attrd_updater -Q -n volume-copy-wiki-volume -N n2',
  "attrd_updater -n volume-copy-wiki-volume -U 'proven 7 -'",
  ['attrd_updater -Q -n volume-copy-wiki-volume -N n1', attributeValue],
  'attrd_updater -n volume-copy-wiki-volume -D',
  'attrd_updater -Q -n volume-copy-wiki-volume -N n1',
];

const withoutQuorum: readonly Step[] = [claim('n1', '-', 'a'), query];

test(
  "the stand-ins for the cluster's helper programs behave like the real ones",
  { ...skipIf(notHere), timeout: timeoutMs },
  async ({ onTestFinished }) => {
    const nodes = ['n1', 'n2'];
    const lab = await Lab.open({ nodes, timing: { profile: 'wan' } });
    onTestFinished(() => lab.close());
    await Promise.all(nodes.map((node) => lab.startDaemon(node)));
    await lab.settled(nodes, timeoutMs);
    const configuration =
      'primitive wiki-volume ocf:systole:volume params name=wiki directories=/srv/wiki size=64 minor=100 port=7800 ' +
      `copies="n1,10.0.0.1,${ownId},/dev/sdb n2,10.0.0.2,FEDCBA9876543210,/dev/sdb"\n` +
      'clone wiki-data wiki-volume meta promotable=true target-role=Stopped\n' +
      'location nowhere wiki-data resource-discovery=never rule -inf: defined #uname\n';
    await lab.systole('n1', '--force', 'configure', 'load', 'update', await lab.file('cluster.crm', configuration));
    const node = stopped().set({ cluster: { peerReport: '' } });
    const compare = async (steps: readonly Step[]): Promise<void> => {
      const script = `PATH=${join(root, 'packages/ra/helpers')}:$PATH\n${scriptOf(steps, 'real')}`;
      const { stdout } = await lab.machine('n1').tryRun(['sh', '-c', script], { timeoutMs });
      expect.soft(standInTranscript(node, steps)).toEqual(transcriptOf(steps, stdout));
    };
    await compare(withQuorum);

    await lab.powerOff('n2');
    await lab.until('n1 has lost quorum', async () => (await lab.status('n1'))?.quorate === false, timeoutMs);
    node.set({ cluster: { quorum: '' } });
    await compare(withoutQuorum);
  },
);
