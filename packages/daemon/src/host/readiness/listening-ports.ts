/** Reads this machine's listening sockets, to publish the ports of its services and compare them with the other nodes'. */
import { allPrimitives, type Cib } from '@systole/cib';
import { unitsOf } from '@systole/diagnostics/findings/service-units';
import { runFile } from '@systole/machine/system/run-file';
import type { ConfiguredService } from '@systole/machine/units/configured-services';
import { type Listener, parseListeners, type PortFacts, portFacts } from '@systole/status/resilience/port-conflicts';
import { readinessIn } from '@systole/status/resilience/readiness';

const rereadMs = 15_000;
const timeoutMs = 3000;

export class PortWatch {
  #listeners: readonly Listener[] = [];
  #validUntil = 0;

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
    if (!owners.some(({ isSingle }) => isSingle)) return {};
    if (now >= this.#validUntil) {
      this.#validUntil = now + rereadMs;
      // Before Linux 5.8 and iproute2 5.9, a socket's cgroup is unknown, and nothing is predicted.
      this.#listeners = await runFile('ss', ['-Hltn', '--cgroup'], { timeout: timeoutMs }).then(
        ({ stdout }) => parseListeners(stdout),
        () => [],
      );
    }
    const needed = [...readinessIn(cib)].flatMap(([node, { ports = [] }]) => (node === self ? [] : ports));
    return portFacts(this.#listeners, owners, needed);
  }
}
