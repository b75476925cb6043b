/**
 * A baseboard management controller (BMC) for each lab machine. OpenIPMI's simulator speaks real IPMI over the network
 * and drives the lab's power switch, so unmodified fence agents can be used.
 */
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Machine } from './namespaces.ts';
import type { Lab } from './cluster.ts';

const boardUser = 'fence';
const boardPassword = 'secret';

/** A machine outside the cluster, whose power state is a file. */
const spareMachine = `case $1 in status) cat "$here/state" 2>/dev/null || echo on ;; *) echo "$1" >"$here/state" ;; esac`;

/** Called by the simulator: `chassis get power`, `chassis set power 0`, `chassis set reset 1`. */
const chassis = (socket: string, node: string | undefined): string => `#!/bin/sh
here=\${0%/*}
ask() { 
${node === undefined ? spareMachine : `printf '%s\\n' "$1 ${node}" | nc -U -w 20 ${socket}`}
}
power_on() {
    [ -e "$here/delay" ] || { ask on; return; }
    echo $$ >"$here/pending"
    (sleep "$(cat "$here/delay")"; [ "$(cat "$here/pending")" = $$ ] && ask on) >/dev/null 2>&1 &
}
operation=$1
shift
case $operation in
get)
    for name; do
        case $name in
        power) case $(ask status) in *on*) echo power:1 ;; *) echo power:0 ;; esac ;;
        boot) echo boot:default ;;
        esac
    done
    ;;
set)
    while [ $# -gt 1 ]; do
        case "$1 $2" in
        'power 0') ask off ;;
        'power 1') power_on ;;
        'reset 1') ask reboot ;;
        esac
        shift 2
    done >/dev/null
    ;;
esac
exit 0
`;

const lan = (address: string, index: number, program: string): string => `name "board${index}"
set_working_mc 0x20
  startlan 1
    addr ${address} 623
    priv_limit admin
    allowed_auths_callback none md2 md5 straight
    allowed_auths_user none md2 md5 straight
    allowed_auths_operator none md2 md5 straight
    allowed_auths_admin none md2 md5 straight
    guid a123456789abcdefa12345678900000${index}
  endlan
  chassis_control "${program}"
  user 1 true "" "nobody" user 10 none md2 md5 straight
  user 2 true "${boardUser}" "${boardPassword}" admin 10 none md2 md5 straight
`;

const emulation = [
  'mc_setbmc 0x20',
  'mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr',
  'sel_enable 0x20 1000 0x0a',
  'mc_enable 0x20',
  '',
].join('\n');

/** The BMCs run in a separate machine, so they stay up when their own machines are off. */
export class ManagementBoards {
  readonly machine = new Machine('boards');
  /** The BMC of a machine that is not a node, for devices that are configured wrongly. */
  readonly spareAddress = '10.77.0.230';
  readonly #lab: Lab;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  /** The BMC's IP address: 10.77.0.201, 10.77.0.202, … in the order of the nodes. */
  address(node: string): string {
    return `10.77.0.${200 + this.#lab.number(node)}`;
  }

  /** The configuration of the node's fence device, `power-NODE`. */
  device(node: string, parameters = ''): string {
    const login = `ip=${this.address(node)} username=${boardUser} password=${boardPassword} lanplus=1 cipher=3`;
    return `primitive power-${node} stonith:fence_ipmilan params ${login} pcmk_host_list=${node} ${parameters} op monitor interval=60s timeout=30s`;
  }

  /** From now on, the BMC accepts "power on" but reports "off" for this long. Cancels a power-on that is pending. */
  async delayPowerOn(node: string, seconds: number): Promise<void> {
    const folder = join(this.#lab.folder, `board-${node}`);
    await writeFile(join(folder, 'delay'), String(seconds));
    await writeFile(join(folder, 'pending'), '');
  }

  async open(): Promise<void> {
    const boards = [
      ...this.#lab.nodes.map((node) => ({ node, address: this.address(node) })),
      { node: undefined, address: this.spareAddress },
    ];
    await this.machine.boot();
    await this.#lab.network.connect(this.machine, ...boards.map(({ address }) => `${address}/24`));
    for (const [index, { node, address }] of boards.entries()) {
      const folder = join(this.#lab.folder, `board-${node ?? 'spare'}`);
      await mkdir(folder, { recursive: true });
      const program = join(folder, 'chassis');
      await writeFile(program, chassis(this.#lab.power.socketPath, node));
      await chmod(program, 0o755);
      await writeFile(join(folder, 'lan.conf'), lan(address, index + 1, program));
      await writeFile(join(folder, 'board.emu'), emulation);
      this.machine.start(
        ['ipmi_sim', '-c', join(folder, 'lan.conf'), '-f', join(folder, 'board.emu'), '-s', folder, '-n'],
        () => undefined,
      );
    }
  }

  async close(): Promise<void> {
    await this.machine.powerOff();
  }
}
