/**
 * A separate entry point for fencing through shared disks, so that helper programs start quickly without loading the
 * fencer.
 */
export * from './disk/disk-command.ts';
export * from './disk/fence-by-disk.ts';
export * from './disk/layout.ts';
export { disksMax, neededToRead, neededToWrite } from './disk/majority.ts';
export { actionAtStart, DiskReachability } from './disk/mailbox-action.ts';
export * from './disk/procedures.ts';
export * from './disk/watcher.ts';
