/** The files and the command of a SeaweedFS server that offers S3 over TLS, for the tests of backups. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { run } from './command.ts';

export const s3Login = { accessKeyId: 'LABACCESSKEY', secretAccessKey: 'lab/secret+key', region: 'us-east-1' };

/** `host` is the name in its certificate. `createBucket` is a shell command that succeeds once `bucket` exists. */
export async function prepareS3Server(directory: string, address: string, host: string) {
  const [certificate, key, config] = [`${directory}/s3.crt`, `${directory}/s3.key`, `${directory}/s3.json`];
  const credentials = [{ accessKey: s3Login.accessKeyId, secretKey: s3Login.secretAccessKey }];
  mkdirSync(`${directory}/weed`);
  writeFileSync(
    config,
    JSON.stringify({ identities: [{ name: 'lab', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }] }),
  );
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=${host} -addext subjectAltName=DNS:${host}`;
  await run(['openssl', ...request.split(' '), '-keyout', key, '-out', certificate]);
  const options = `-ip=${address} -ip.bind=${address} -dir=${directory}/weed -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=100
    -volume.minFreeSpace=0 -s3 -s3.config=${config} -s3.cert.file=${certificate} -s3.key.file=${key}`;
  const endpoint = `https://${host}:8333`;
  const signed = `--aws-sigv4 aws:amz:us-east-1:s3 -u '${s3Login.accessKeyId}:${s3Login.secretAccessKey}' -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'`;
  const put = `curl -fsS -m 10 --noproxy '*' --cacert ${certificate} --resolve ${host}:8333:${address} ${signed} -X PUT`;
  return {
    argv: ['weed', 'server', ...options.split(/\s+/u)],
    certificate,
    endpoint,
    // SeaweedFS answers requests before it has a volume to write to.
    createBucket: `${put} ${endpoint}/bucket || true; ${put} -d x ${endpoint}/bucket/probe`,
  };
}
