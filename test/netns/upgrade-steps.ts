/** The commands of the upgrade guide. */
import { blocksIn } from './manual-steps.ts';

const guide = 'docs/how-to/upgrade.md';
const [install = '', ...restart] = blocksIn(guide, 'Upgrade without moving services');

/** Drains a node, and installs /root/systole.deb on it. */
export const drainAndUpgrade: string = blocksIn(guide, 'Upgrade Systole').join('\n');

/** Installs the package from the current directory, where it has its original name. */
export const installPackage: string = install;

/** Restarts the daemon while the node's services keep running. */
export const restartInPlace = (node: string): string => restart.join('\n').replaceAll('n1', node);

/** Installs the old package with apt, which does not know the one that the lab has linked, and provides the new one. */
export const installOldPackage = (oldPackage: string, newPackage: string): string =>
  `rm /usr/lib/systole; apt-get install -y ${oldPackage}; cp ${newPackage} /root/systole.deb`;
