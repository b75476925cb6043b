/** Reads this machine's listening sockets, to publish the ports of its services and compare them with the other nodes'. */
import { allPrimitives, type Cib, servicesOfConfiguration } from '@systole/cib';
import { isCommandAgent, unitsOf } from '@systole/diagnostics/findings/service-units';
import type { SocketFinder } from '@systole/machine/survey/socket-finder';
import { runFile } from '@systole/machine/system/run-file';
import type { ConfiguredService } from '@systole/machine/units/configured-services';
import {
  type Listener,
  parseListeners,
  type PortFacts,
  portFacts,
  type ServicePort,
} from '@systole/status/resilience/port-conflicts';
import { readinessIn } from '@systole/status/resilience/readiness';

const rereadMs = 15_000;
const timeoutMs = 3000;

export class PortWatch {
  readonly #sockets: Pick<SocketFinder, 'socketsOf'>;
  #listeners: readonly Listener[] = [];
  #commandPorts: readonly ServicePort[] = [];
  #validUntil = 0;

  constructor(sockets: Pick<SocketFinder, 'socketsOf'>) {
    this.#sockets = sockets;
  }

  async check(
    services: readonly ConfiguredService[],
    cib: Cib,
    self: string,
    now: number,
  ): Promise<Partial<PortFacts>> {
    const clones = cib.configuration.resources.filter(({ kind }) => kind === 'clone');
    const cloned = new Set(allPrimitives(clones).map(({ id }) => id));
    const owners = services.flatMap(({ id: resource, agent }) =>
      unitsOf(agent).map((unit) => ({ unit, resource, isSingle: !cloned.has(resource) })),
    );
    const commands = new Set(services.flatMap(({ id, agent }) => (isCommandAgent(agent) && !cloned.has(id) ? id : [])));
    if (commands.size === 0 && !owners.some(({ isSingle }) => isSingle)) return {};
    if (now >= this.#validUntil) {
      this.#validUntil = now + rereadMs;
      // Before Linux 5.8 and iproute2 5.9, a socket's cgroup is unknown, and nothing is predicted.
      this.#listeners = await runFile('ss', ['-Hltn', '--cgroup'], { timeout: timeoutMs }).then(
        ({ stdout }) => parseListeners(stdout),
        () => [],
      );
      this.#commandPorts = await this.#portsOf(commands, cib);
    }
    const needed = [...readinessIn(cib)].flatMap(([node, { ports = [] }]) => (node === self ? [] : ports));
    return portFacts(this.#listeners, owners, needed, this.#commandPorts);
  }

  /** Only for services with a floating address, whose sockets the client probes have usually found already. */
  async #portsOf(commands: ReadonlySet<string>, { configuration }: Cib): Promise<readonly ServicePort[]> {
    const ports: ServicePort[] = [];
    for (const { name, servers, addresses } of servicesOfConfiguration(configuration)) {
      const resource = servers.find((id) => commands.has(id));
      if (resource === undefined || addresses.length === 0) continue;
      for (const { protocol, address, port } of (await this.#sockets.socketsOf(name)) ?? [])
        if (protocol === 'tcp') ports.push({ resource, address, port });
    }
    return ports;
  }
}
