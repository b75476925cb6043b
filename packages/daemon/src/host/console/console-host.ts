/**
 * Enables and disables the console and the metrics endpoint on this node. It manages their settings in the
 * configuration file, the certificate, the directory and socket of `systole-console`, and the start of that process.
 * None of these exist until one is enabled.
 */
import { X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type {
  ConsoleAccess,
  ConsoleCeiling,
  ConsoleRequest,
  ConsoleSettings,
  ListenAddress,
  MetricsAccess,
  MetricsRequest,
  NodeConsole,
} from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';
import type { ConsoleConfiguration, DaemonConfiguration } from '../../configuration/configuration.ts';
import { readKeys } from '../../configuration/key-file.ts';
import { hostAndPort, listenAddressText, readListenAddress } from '../../configuration/listen-address.ts';
import type { NodeFile } from '../../configuration/node-file.ts';
import type { Logger } from '@systole/linux/system/log';
import { type Certificate, ensureCertificate } from './certificate.ts';
import { readCertificateFiles } from './certificate-files.ts';
import { ConsoleDirectory } from './console-directory.ts';
import type { ConsolePeers } from './console-peers.ts';
import { checkListenAddress, isAnswering, startConsole } from './console-process.ts';
import { authorityKey, metricsToken, tokenDigest } from './derived-secrets.ts';

const consolePort = 5417;
const metricsPort = 5418;
/** The current token and the one that it replaces. */
const tokensMax = 2;
/** How often the certificate is checked for renewal. */
const pollMs = 60_000;
const startTimeoutMs = 5000;
/** Timeout for a process that is already running to open its port. */
const changeTimeoutMs = 1000;

interface ConsoleHostOptions {
  readonly configuration: DaemonConfiguration;
  /** The current name of the cluster. */
  readonly cluster: () => string;
  readonly file: Pick<NodeFile, 'setFields'>;
  /** Serves the console API on a socket, and returns a function that stops it. */
  readonly serve: (socket: { readonly path: string; readonly group?: string }) => Promise<() => void>;
  /** All nodes, this one first, with their addresses if they are known. */
  readonly nodes: () => readonly { readonly name: string; readonly address?: string }[];
  readonly peers: Pick<ConsolePeers, 'announce' | 'urlOf'>;
  readonly log: Logger;
}

const isOn = ({ listen, metrics }: ConsoleConfiguration): boolean => listen !== undefined || metrics !== undefined;

/** Warning threshold. Renewal tools, and the node itself, renew a certificate 30 days before it expires. */
const endsSoonMs = 14 * 86_400_000;

function endingSoon({ certificate }: Certificate): string | undefined {
  const end = new X509Certificate(certificate).validToDate;
  return end.getTime() - Date.now() < endsSoonMs ? `it expires on ${end.toISOString().slice(0, 10)}` : undefined;
}

export class ConsoleHost {
  readonly #options: ConsoleHostOptions;
  #wanted: ConsoleConfiguration;
  #endServing: (() => void) | undefined;
  #certificate: Certificate | undefined;
  #problem: string | undefined;
  #watch: NodeJS.Timeout | undefined;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: ConsoleHostOptions) {
    this.#options = options;
    this.#wanted = options.configuration.console;
  }

  /** Starts whatever the configuration file enables. The cluster neither waits for this nor fails with it. */
  begin(): Promise<void> {
    return this.#inTurn(async () => {
      try {
        if (!isOn(this.#wanted)) return await this.#withdraw(this.#wanted);
        await this.#publish(this.#wanted, await this.#readCertificate(this.#wanted));
        await startConsole(this.#directory);
      } catch (error) {
        this.#options.log.error(
          { event: 'console.failed', err: error },
          'cannot start the console or the metrics endpoint',
        );
      }
    });
  }

  /** @throws SystoleError with the reason; nothing has changed in that case. */
  enableConsole(request: ConsoleRequest): Promise<ConsoleAccess> {
    return this.#inTurn(async () => {
      const listen = await this.#place(request.listen, this.#wanted.listen, consolePort);
      return await this.#apply({ ...this.#wanted, listen, may: request.may ?? this.#wanted.may }, listen);
    });
  }

  disableConsole(): Promise<void> {
    return this.#inTurn(async () => {
      const { listen: _listen, ...wanted } = this.#wanted;
      await this.#close(wanted);
    });
  }

  /** The URL of this node's console. @throws SystoleError if the console is disabled. */
  consoleAccess(): Promise<ConsoleAccess> {
    return this.#inTurn(async () => {
      const { listen } = this.#wanted;
      if (listen === undefined || this.#certificate === undefined)
        throw new SystoleError('refused', 'the console is disabled on this node; run systole console enable');
      return await this.#accessTo(listen, this.#certificate);
    });
  }

  /** @throws SystoleError with the reason; nothing has changed in that case. */
  enableMetrics(request: MetricsRequest): Promise<MetricsAccess> {
    return this.#inTurn(async () => {
      const before = this.#wanted.metrics;
      const listen = await this.#place(request.listen, before?.listen, metricsPort);
      const token = metricsToken(await this.#primaryKey());
      const tokens = [...new Set([tokenDigest(token), ...(before?.tokens ?? [])])].slice(0, tokensMax);
      const metrics = { listen, open: request.open ?? before?.open ?? [], tokens };
      const access = await this.#apply({ ...this.#wanted, metrics }, listen);
      const others = this.#options.nodes().slice(1);
      const { authority } = this.#certificate ?? {};
      return {
        ...access,
        targets: [
          access.url.replace('https://', ''),
          ...others.map(({ name, address }) => hostAndPort(address ?? name, listen.port)),
        ],
        token,
        ...(authority === undefined ? {} : { authority }),
      };
    });
  }

  disableMetrics(): Promise<void> {
    return this.#inTurn(async () => {
      const { metrics: _metrics, ...wanted } = this.#wanted;
      await this.#close(wanted);
    });
  }

  /** Stops serving the socket. The process keeps running, and tells clients that the daemon is down. */
  close(): void {
    clearInterval(this.#watch);
    this.#watch = undefined;
    this.#endServing?.();
    this.#endServing = undefined;
  }

  /** Makes the process exit, because the node is leaving the cluster permanently. The configuration file is unchanged. */
  retire(): Promise<void> {
    return this.#inTurn(() => ConsoleDirectory.clear(this.#directory));
  }

  get may(): ConsoleCeiling {
    return this.#wanted.may;
  }

  /** A member that has not announced its console yet is assumed to use the same port as this node. */
  consoles(members: readonly string[]): readonly NodeConsole[] {
    const { nodes, peers } = this.#options;
    return nodes().map(({ name, address }) => {
      const isMember = members.includes(name);
      const announced = peers.urlOf(name);
      const isGuessed = announced === undefined && isMember && address !== undefined;
      const url = isGuessed ? `https://${hostAndPort(address, this.#wanted.listen?.port ?? consolePort)}` : announced;
      return { name, ...(typeof url === 'string' ? { url } : {}), isMember };
    });
  }

  /** Why the current certificate needs an operator's attention. */
  get certificateProblem(): string | undefined {
    return isOn(this.#wanted) ? this.#problem : undefined;
  }

  #urlAt({ host, port }: ListenAddress): string {
    const { nodes, configuration } = this.#options;
    const own = host === '0.0.0.0' || host === '::' ? undefined : host;
    return `https://${hostAndPort(own ?? this.#wanted.names[0] ?? nodes()[0]?.address ?? configuration.node, port)}`;
  }

  #announce(): void {
    const { listen } = this.#wanted;
    void this.#options.peers.announce(listen === undefined ? undefined : this.#urlAt(listen));
  }

  get #directory(): string {
    return join(this.#options.configuration.run, 'console');
  }

  async #publish(wanted: ConsoleConfiguration, certificate: Certificate): Promise<void> {
    const { configuration, cluster, serve } = this.#options;
    const directory = await ConsoleDirectory.open(this.#directory);
    const { socket: path, group } = directory;
    this.#endServing ??= await serve({ path, ...(group === undefined ? {} : { group }) });
    const { metrics, listen } = wanted;
    const settings: ConsoleSettings = {
      format: 'systole-console/1',
      cluster: cluster(),
      node: configuration.node,
      ...(listen === undefined ? {} : { pages: { listen } }),
      ...(metrics === undefined ? {} : { metrics: await this.#withToken(metrics) }),
    };
    await directory.write(settings, certificate);
    this.#watch ??= setInterval(() => void this.#inTurn(() => this.#renew()), pollMs).unref();
    this.#wanted = wanted;
    this.#certificate = certificate;
    this.#problem = endingSoon(certificate);
    this.#announce();
  }

  /**
   * The requested address, else the current one, else all addresses on the default port. @throws SystoleError if it is
   * unavailable.
   */
  async #place(written: string | undefined, present: ListenAddress | undefined, port: number): Promise<ListenAddress> {
    if (written === undefined && present !== undefined) return present;
    const given = readListenAddress(written ?? port);
    if (!given.ok) throw new SystoleError('invalid', `--listen ${given.error}`);
    const isPresent = present !== undefined && listenAddressText(present) === listenAddressText(given.value);
    if (!isPresent) await checkListenAddress(given.value);
    return given.value;
  }

  async #apply(wanted: ConsoleConfiguration, listen: ListenAddress): Promise<ConsoleAccess> {
    const before = this.#wanted;
    const certificate = await this.#readCertificate(wanted);
    await this.#write(wanted);
    try {
      await this.#publish(wanted, certificate);
    } catch (error) {
      await this.#write(before);
      if (!isOn(before)) await this.#withdraw(before);
      throw error;
    }
    return await this.#accessTo(listen, certificate);
  }

  async #accessTo(listen: ListenAddress, certificate: Certificate): Promise<ConsoleAccess> {
    const { configuration } = this.#options;
    const start = await startConsole(this.#directory);
    const isUp = await isAnswering(listen, start === undefined ? startTimeoutMs : changeTimeoutMs);
    return {
      node: configuration.node,
      url: this.#urlAt(listen),
      ...(certificate.authority === undefined
        ? {}
        : { print: new X509Certificate(certificate.certificate).fingerprint256 }),
      isUp,
      ...(start === undefined || isUp ? {} : { start }),
    };
  }

  async #close(wanted: ConsoleConfiguration): Promise<void> {
    await this.#write(wanted);
    if (isOn(wanted) && this.#certificate !== undefined) await this.#publish(wanted, this.#certificate);
    else await this.#withdraw(wanted);
  }

  /** Writes what is enabled to the configuration file. */
  async #write({ listen, may, metrics }: ConsoleConfiguration): Promise<void> {
    const { file } = this.#options;
    const written = (address: ListenAddress | undefined): string | number | undefined =>
      address?.host === undefined ? address?.port : listenAddressText(address);
    await file.setFields('console', { listen: written(listen), may: may === 'operate' ? undefined : may });
    await file.setFields('metrics', {
      listen: written(metrics?.listen),
      open: metrics?.open.length === 0 ? undefined : metrics?.open,
      tokens: metrics?.tokens.length === 0 ? undefined : metrics?.tokens,
    });
  }

  /** Removes the published settings, which makes the process exit. */
  async #withdraw(wanted: ConsoleConfiguration): Promise<void> {
    await ConsoleDirectory.clear(this.#directory);
    this.close();
    this.#wanted = wanted;
    this.#announce();
  }

  /**
   * A hand-written configuration file may list no token. The token that all nodes derive from the cluster key applies
   * then.
   */
  async #withToken(metrics: NonNullable<ConsoleSettings['metrics']>): Promise<NonNullable<ConsoleSettings['metrics']>> {
    if (metrics.tokens.length > 0) return metrics;
    return { ...metrics, tokens: [tokenDigest(metricsToken(await this.#primaryKey()))] };
  }

  /** Renews the node's own certificate, or picks up one that was renewed externally. */
  async #renew(): Promise<void> {
    try {
      const certificate = await this.#readCertificate(this.#wanted);
      if (
        certificate.certificate !== this.#certificate?.certificate ||
        certificate.authority !== this.#certificate.authority
      )
        await this.#publish(this.#wanted, certificate);
      this.#problem = endingSoon(certificate);
    } catch (error) {
      const problem = `the previous certificate remains in use: ${(error as Error).message}`;
      if (problem !== this.#problem) this.#options.log.warn({ event: 'console.certificate' }, problem);
      this.#problem = problem;
    }
    // This node's address may not have been known before.
    this.#announce();
  }

  async #readCertificate({ certificate: files, names, metrics, listen }: ConsoleConfiguration): Promise<Certificate> {
    if (files !== undefined) return await readCertificateFiles(files);
    const { configuration, nodes } = this.#options;
    const [self] = nodes();
    const own = hostname();
    const given = [self?.address, metrics?.listen.host, listen?.host].filter((address) => address !== undefined);
    const reached = ['localhost', '127.0.0.1', configuration.node, own, own.replace(/\..*/, ''), ...given, ...names];
    return await ensureCertificate(
      join(configuration.state, 'console'),
      {
        cluster: configuration.wireName,
        node: configuration.node,
        names: [...new Set(reached)],
      },
      async () => authorityKey(await this.#primaryKey()),
    );
  }

  async #primaryKey(): Promise<ClusterKey> {
    const [first] = await readKeys(this.#options.configuration.key);
    if (first === undefined) throw new SystoleError('failed', 'there is no cluster key');
    return first;
  }

  #inTurn<T>(act: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(act);
    this.#turn = done.catch(() => undefined);
    return done;
  }
}
