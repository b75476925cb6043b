/** Asks dpkg or rpm for the configuration files of the package that has installed a unit. */
import { basename } from 'node:path';
import { runFile } from '../system/run-file.ts';
import { inspectionMs } from '../system/systemctl.ts';

export interface PackageFiles {
  readonly name: string;
  readonly configuration: readonly string[];
}

/** What the program has printed. It is missing on other distributions, and exits with 1 if any of the files is in no package. */
export const packageToolOutput = (program: string, ...args: readonly string[]): Promise<string> =>
  runFile(program, args, { timeout: inspectionMs }).then(
    ({ stdout }) => stdout,
    (error: { readonly code?: unknown; readonly stdout?: string }) =>
      error.code === 'ENOENT' || typeof error.code === 'number' ? (error.stdout ?? '') : Promise.reject(error),
  );

/** Also finds the package of a unit whose file has been overridden in /etc. */
export async function packageOfUnit(unitFile: string): Promise<PackageFiles | undefined> {
  const paths = ['/lib', '/usr/lib'].map((prefix) => `${prefix}/systemd/system/${basename(unitFile)}`);
  const deb = /^([a-z\d][a-z\d.+-]+)(?::\w+)?[:,] /mu.exec(
    await packageToolOutput('dpkg-query', '--search', ...paths),
  )?.[1];
  if (deb !== undefined) {
    // oxlint-disable-next-line no-template-curly-in-string -- dpkg's own syntax
    const list = await packageToolOutput('dpkg-query', '--show', '--showformat=${Conffiles}\n', deb);
    return { name: deb, configuration: [...list.matchAll(/^ (\/.+) \w{32}$/gmu)].map(([, path = '']) => path) };
  }
  const rpm = /^name=(.+)$/mu.exec(
    await packageToolOutput('rpm', '-qf', '--queryformat=name=%{NAME}\n', ...paths),
  )?.[1];
  if (rpm === undefined) return undefined;
  return { name: rpm, configuration: (await packageToolOutput('rpm', '-qc', rpm)).match(/^\/.+$/gmu) ?? [] };
}

/** Packages put files here to configure other programs, which do not affect whether the service starts. */
const hooks =
  /^\/etc\/(?:init|init\.d|rc\.d|insserv\.conf\.d|sv|runit|logrotate\.d|logcheck|rsyslog\.d|cron\.\w+|ufw|firewalld|ppp|network|NetworkManager|resolvconf|dhcp\/dhclient-[\w.-]+|bash_completion\.d|profile\.d)\//u;

/**
 * The paths to compare. A directory that is named like the package or the unit is taken as a whole, because the operator adds
 * files to it, as to /etc/bind or /etc/dnsmasq.d.
 */
export function configurationOfPackage({ name, configuration }: PackageFiles, unit: string): readonly string[] {
  const paths = configuration
    .filter((path) => !hooks.test(path))
    .map((path) => {
      const directory = /^\/etc\/([^/]+)\//u.exec(path)?.[1];
      const isOwn =
        directory !== undefined && [name, unit].some((one) => one.startsWith(directory.replace(/\.d$/u, '')));
      return isOwn ? `/etc/${directory}` : path;
    });
  // Debian often keeps the main file in a second package, such as samba-common. systemd's directory holds every service's units.
  return [...new Set([...paths, `/etc/${name}`])].filter((path) => path !== '/etc/systemd');
}
