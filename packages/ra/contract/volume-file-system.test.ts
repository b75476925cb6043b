/**
 * The volume agent's handling of disks and mounts, with the real kernel and tools. A loop device takes the place of DRBD's device,
 * and each test has its own mount, PID and network namespaces.
 */
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Finished, run, tryRun } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';

const agent = join(import.meta.dirname, '../agents/volume');
const tools = needs('root', '/dev/loop-control', 'busybox', 'drbdmeta', 'mkfs.ext4', 'perl', 'socat', 'ss');

/** Like DRBD, this `change_state` refuses while the device is mounted anywhere, or is open. */
const prelude = String.raw`
  agent_directory=${agent}
  for file in ../ocf settings drbd disk promotion file-system mounts kernel-users release; do . $agent_directory/$file.sh; done
  mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib && mkdir /run/lock /var/lib/drbd && mkdir -p $runtime
  device=$LOOP drbd_major=7 minor=$(($(stat -c 0x%T $LOOP)))
  change_state() { wipefs --all --no-act $device >/dev/null && ! ls -l /proc/[0-9]*/fd 2>/dev/null | grep "$device$"; }
  is_drbd8() { :; }
  format() { mkfs.ext4 -q $device && make_root && mount $device $root && mkdir -p $root$directories && umount $root; }
  await() { until [ -e $1 ]; do sleep 0.05; done; }
  is_running() { grep -qs '^State:.[RS]' /proc/$1/status; }
`;

/** Starts a container whose programs record that they were run. It has the directory at /data, and no usable /proc. */
const container = String.raw`
  mkdir -p image/bin image/data image/old && cp $(command -v busybox) image/bin/ || exit
  for library in $(ldd image/bin/busybox 2>/dev/null | grep -o '/[^ ]*'); do cp --parents $library image/; done
  for program in umount mount perl; do printf '#!/bin/busybox sh\n: >/executed\n' >image/bin/$program; done
  chmod +x image/bin/*
  unshare --mount --propagation private sh -ec 'mount --bind image image; cd image; mount --bind -o ro ../data data
    pivot_root . old; cd /; /bin/busybox umount -l /old; : >/ready; exec /bin/busybox sleep 600' &
  await image/ready
`;

describe('a volume on a loop device', skipIf(tools.unmet), () => {
  let [work, loop] = ['', ''];
  beforeEach(async () => {
    work = mkdtempSync(join(tmpdir(), 'systole-volume-'));
    writeFileSync(join(work, 'disk'), '');
    truncateSync(join(work, 'disk'), 32 * 1024 * 1024);
    loop = (await run(['losetup', '--find', '--show', join(work, 'disk')])).trim();
  });
  afterEach(async () => {
    await run(['losetup', '--detach', loop]);
    rmSync(work, { recursive: true });
  });

  const shell = (script: string): Promise<Finished> =>
    tryRun(
      [
        'unshare',
        '--mount',
        '--net',
        '--pid',
        '--kill-child',
        '--mount-proc',
        'sh',
        '-c',
        `cd ${work}\n${prelude}\n${script}`,
      ],
      {
        environment: {
          PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
          LC_ALL: 'C',
          LOOP: loop,
          OCF_RESKEY_name: 'wiki',
          OCF_RESKEY_directories: join(work, 'data'),
          OCF_RESKEY_CRM_meta_timeout: '40000',
        },
      },
    );

  describe('is released', () => {
    /** Reports whether the last background process has survived. */
    async function releaseAfter(script: string, afterwards = ''): Promise<string> {
      const { stdout, stderr } = await shell(`format && mount_volume || exit
        ${script}
        change_state 2>/dev/null && exit
        release_device && echo released; is_running $! && echo running; ${afterwards}`);
      expect(stdout, stderr).toContain('released');
      return stdout.trim().replaceAll('\n', ', ');
    }

    test('by an idle container, which keeps running, and none of whose files is executed', async () => {
      expect(await releaseAfter(container, '[ ! -e image/executed ] || echo executed')).toBe('released, running');
    });

    test('by a container without Perl on the host, by terminating the container', async () => {
      const script = `${container} mkdir bin; echo 'exit 1' >bin/perl; chmod +x bin/perl; PATH=$PWD/bin:$PATH`;
      expect(await releaseAfter(script, '[ ! -e image/executed ] || echo executed')).toBe('released');
    });

    test('by a user namespace, in which the kernel locks the mount', async () => {
      const script = `unshare --user --map-root-user --mount sh -c ': >ready; exec sleep 600' & await ready`;
      expect(await releaseAfter(script)).toBe('released');
    });

    test('by a namespace that has no process', async () => {
      // A namespace can be pinned only in an older one, and the kernel numbers them per CPU.
      const script = `for cpu in $(seq 0 $(($(nproc) - 1))); do
        touch /run/pinned; taskset -c $cpu unshare --mount=/run/pinned true && break; done`;
      expect(await releaseAfter(`${script}; grep -q /run/pinned /proc/self/mountinfo || exit`)).toBe('released');
    });

    test.each([
      ['a working directory', '(cd data; : >../ready; exec sleep 600) & await ready'],
      ['a Unix socket', 'socat UNIX-LISTEN:data/socket /dev/null & await data/socket'],
      ['a Unix socket in another network namespace', 'unshare --net socat UNIX-LISTEN:data/s /dev/null & await data/s'],
      ['the device open', '(exec 3<$device; : >ready; exec sleep 600) & await ready'],
    ])('by a process that has %s', async (_, script) => {
      expect(await releaseAfter(script)).toBe('released');
    });

    test('by an overlay whose layer is named through a symbolic link, and by no other', async () => {
      const script = `mkdir 'data/a b' base merged other empty && ln -s 'data/a b' 'the link' &&
        mount -t overlay -o "lowerdir=$PWD/base:$PWD/the link" overlay merged &&
        mount -t overlay -o lowerdir=$PWD/base:$PWD/empty overlay other || exit`;
      expect(await releaseAfter(script, 'mountpoint -q other && echo mounted')).toBe('released, mounted');
    });

    test('by a mounted image file', async () => {
      const script = 'mkfs.ext4 -q data/image 4M >/dev/null && mkdir image && mount -o loop data/image image || exit';
      expect(await releaseAfter(script)).toBe('released');
    });
  });

  describe('with file system errors', () => {
    const monitor = 'check_mounts && report_file_system; echo $?';
    const addError = 'echo test >/sys/fs/ext4/${device##*/}/trigger_fs_error';

    test('fails its monitor, whatever the mount table shows, and is repaired before the next mount', async () => {
      const { stdout } = await shell(`format && mount_volume; ${monitor}
        table=$(grep " 7:$minor " /proc/self/mountinfo); ${addError}; until has_new_errors; do sleep 0.05; done
        (read_mounts() { mounts=$table; }; ${monitor})
        release_device && mount_volume; ${monitor}; has_recorded_errors || echo repaired`);
      expect(stdout).toBe('8\n9\n8\nrepaired\n');
    });

    test('that e2fsck cannot repair by itself is mounted, and reported as degraded', async () => {
      const { stdout, stderr } =
        await shell(`format && mount_volume && echo intact >data/a && mkdir data/b && release_device
        debugfs -w -f - $device >/dev/null 2>&1 <<END\nunlink $directories/b\nssv state 3\nEND
        mount_volume; cat data/a; ${monitor}`);
      expect(stdout).toBe('intact\n191\n');
      expect(stderr).toContain('ocf-exit-reason:the file system has errors that have not been repaired');
    });
  });

  describe('whose size is not a multiple of 4 KiB', () => {
    const grown = String.raw`
      own_id=0A1B2C3D4E5F6071 own_disk=$LOOP metadata_minor=-
      lsblk() { command lsblk "$@" $LOOP; }
      metadata $LOOP create-md >&2 && metadata $LOOP write-dev-uuid $own_id && metadata $LOOP check-resize >&2 || exit
      last_size_file=$(echo /var/lib/drbd/*.lkbd)
      truncate -s $((64 * 1048576 - 33 * 512)) disk && losetup --set-capacity $LOOP
    `;

    test('is found after it has grown, and then under another name', async () => {
      const script = 'find_disk && echo $backing; own_disk=/dev/absent; find_disk && echo $backing';
      expect((await shell(grown + script)).stdout).toBe(`${loop}\n${loop}\n`);
    });

    test('loses its ID when it is erased', async () => {
      const script = 'agent_validate() { :; }; agent_erase && echo erased; find_disk || echo gone';
      expect((await shell(grown + script)).stdout).toBe('erased\ngone\n');
    });
  });
});
