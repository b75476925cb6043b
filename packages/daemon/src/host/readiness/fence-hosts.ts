/**
 * Asks the fence devices that run on this node whether they know the nodes that they are meant to fence. Without a host list
 * only the device can tell, and a host map may name a port that does not exist.
 */
import { isFenceHost, readHostList, readHostMap } from '@systole/cib';
import type { Readiness } from '@systole/status/resilience/readiness';
import type { DeviceAnswered, FenceDevice } from '@systole/stonith';
import type { Backend } from '../../http/request/backend.ts';

/** Some devices allow only one session at a time, so they are asked rarely. */
const recheckMs = 3_600_000;
const retryMs = 30_000;
const statusTimeoutMs = 20_000;

type UnknownHosts = NonNullable<Readiness['unknownHosts']>;

export class FenceHostWatch {
  readonly #request: Backend['request'];
  readonly #isIdle: () => boolean;
  #key = '';
  #validUntil = 0;
  #isAsking = false;
  #unknown: UnknownHosts = [];

  constructor(request: Backend['request'], isIdle: () => boolean) {
    this.#request = request;
    this.#isIdle = isIdle;
  }

  get unknown(): UnknownHosts {
    return this.#unknown;
  }

  /** Asks again if the devices or nodes have changed, or the answer is old. Returns whether it did. */
  async update(devices: readonly FenceDevice[], nodes: readonly string[], now: number): Promise<boolean> {
    const key = JSON.stringify([devices, nodes]);
    if (this.#isAsking || (key === this.#key && now < this.#validUntil)) return false;
    if (key !== this.#key) this.#unknown = [];
    this.#isAsking = true;
    try {
      const pairs: { readonly device: string; readonly node: string }[] = [];
      for (const node of nodes) {
        const without = this.#isIdle() ? await this.#devicesWithout(node, devices) : undefined;
        if (without === undefined) return false;
        pairs.push(...without.map((device) => ({ device, node })));
      }
      this.#unknown = [...Map.groupBy(pairs, ({ device }) => device)].map(([device, rows]) => ({
        device,
        nodes: rows.map(({ node }) => node),
      }));
      this.#key = key;
      this.#validUntil = now + (pairs.length === 0 ? recheckMs : retryMs);
      return true;
    } finally {
      this.#isAsking = false;
    }
  }

  /** Undefined if a question was cancelled because fencing or a monitor needed the device. */
  async #devicesWithout(target: string, devices: readonly FenceDevice[]): Promise<readonly string[] | undefined> {
    const meant = devices.filter(({ parameters }) => isFenceHost(parameters, target));
    const dynamic = meant.filter(isDynamic);
    const unknown: string[] = [];
    if (dynamic.length > 0) {
      const answer = await this.#request({ type: 'findDevices', target });
      const found = answer.ok ? (answer.value as { readonly devices: readonly string[] }).devices : undefined;
      unknown.push(...dynamic.map(({ id }) => id).filter((id) => found?.includes(id) === false));
    }
    for (const { id } of meant.filter((device) => !isDynamic(device) && isMapped(device))) {
      const answer = await this.#request({
        type: 'askDevice',
        device: id,
        action: 'status',
        target,
        timeoutMs: statusTimeoutMs,
        isBackground: true,
      });
      const reply = answer.ok ? (answer.value as Pick<DeviceAnswered, 'isOk' | 'isInterrupted'>) : undefined;
      if (reply?.isInterrupted === true) return undefined;
      if (reply?.isOk === false) unknown.push(id);
    }
    return unknown;
  }
}

const isMapped = ({ parameters }: FenceDevice): boolean => readHostMap(parameters['pcmk_host_map']).length > 0;

function isDynamic(device: FenceDevice): boolean {
  const { pcmk_host_check: check, pcmk_host_list: list } = device.parameters;
  const isListed = isMapped(device) || readHostList(list).length > 0;
  return !isListed || (check !== undefined && check !== 'static-list');
}
