/**
 * The ioctl calls of the watchdog driver, which Node lacks. Each takes the file descriptor of an open watchdog device.
 */
import { callC } from './library.ts';

/** From <linux/watchdog.h>. */
const setTimeoutRequest = 0xc0045706;
const getTimeoutRequest = 0x80045707;
const getSupportRequest = 0x80285700;
/** WDIOF_MAGICCLOSE: the watchdog keeps running if the device is closed without the magic character, as in a crash. */
const goesOnWhenClosed = 0x0100;

export interface WatchdogControl {
  /** Sets the timeout. Drivers may round the value or ignore the request. */
  readonly setCountdown: (file: number, seconds: number) => void;
  /** Returns undefined if the driver does not report its timeout. */
  readonly countdownS: (file: number) => number | undefined;
  /** Whether the driver reports that closing the device, even by a crash, stops the watchdog. */
  readonly stopsWhenClosed: (file: number) => boolean;
}

export const watchdogControl = (): Promise<WatchdogControl> =>
  callC((c) => {
    const ioctl = c.func('int ioctl(int, unsigned long, _Inout_ int *)');
    const ask = (file: number, request: number, value: Int32Array): boolean => {
      const result: unknown = ioctl(file, request, value);
      return result === 0;
    };
    return {
      setCountdown: (file, seconds) => void ask(file, setTimeoutRequest, new Int32Array([seconds])),
      countdownS: (file) => {
        const reported = new Int32Array([0]);
        return ask(file, getTimeoutRequest, reported) ? reported[0] : undefined;
      },
      stopsWhenClosed: (file) => {
        const support = new Int32Array(10);
        return ask(file, getSupportRequest, support) && ((support[0] ?? 0) & goesOnWhenClosed) === 0;
      },
    };
  });
