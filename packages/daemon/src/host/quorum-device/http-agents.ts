/** The connection pools of an HTTP witness, with the proxy and the trust store that `environment_file` selects. */
import { Agent as PlainAgent } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { proxyOptions } from '../../configuration/proxy.ts';
import { trustedCertificates } from './trust-store.ts';

export type Route = 'proxy' | 'direct';

/** An idle connection is closed after this time, as with the default agent of Node.js. */
const idleMs = 5000;

export class HttpAgents {
  readonly #environment: Readonly<Record<string, string>>;
  readonly #agents = new Map<string, PlainAgent>();
  #trust: Promise<SecureContext> | undefined;

  constructor(environment: Readonly<Record<string, string>>) {
    this.#environment = environment;
  }

  /** @throws if the proxy setting is invalid. */
  async agentFor(url: URL, route: Route): Promise<PlainAgent> {
    const proxy = route === 'proxy' ? proxyOptions(url, this.#environment) : {};
    const secureContext = url.protocol === 'https:' ? await (this.#trust ??= this.#loadTrust()) : undefined;
    const key = JSON.stringify([url.protocol, proxy]);
    const options = { keepAlive: true, timeout: idleMs, ...proxy };
    const agent =
      this.#agents.get(key) ??
      (secureContext === undefined ? new PlainAgent(options) : new SecureAgent({ ...options, secureContext }));
    this.#agents.set(key, agent);
    return agent;
  }

  /** Adds one certificate per turn of the event loop, because this thread also sends the heartbeats. */
  async #loadTrust(): Promise<SecureContext> {
    const trust = createSecureContext({ ca: [] });
    for (const pem of await trustedCertificates(this.#environment)) {
      (trust.context as { addCACert(pem: string): void }).addCACert(pem);
      await nextTurn();
    }
    return trust;
  }

  /** Makes the next request read the trust store again, so that a new certificate authority needs no restart. */
  reloadTrust(): void {
    this.#trust = undefined;
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }
}
