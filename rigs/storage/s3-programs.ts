// How each S3 server of the tests is started. None of them reports usage or looks for updates.

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../checkout.ts";
import { toolFolder } from "../members/member.ts";
import { freePorts } from "../network/free-ports.ts";
import { urlHost } from "../network/url-host.ts";
import { readyMade } from "../ready-made.ts";

export const s3Keys = { accessKeyId: "quoin-test", secretAccessKey: "not-a-secret-0123456789" };
/** Each server takes the host BUCKET.s3.test as a bucket. No name server knows it. */
export const s3Domain = "s3.test";
/** The key of MinIO's own KMS. */
export const minioKmsKey = "backups-key";

interface Setting {
  /** It has the empty folders `objects` and `facts`. */
  readonly folder: string;
  readonly host: string;
  readonly port: number;
  readonly keys: typeof s3Keys;
  /** Only for versitygw. */
  readonly tls: { readonly certFile: string; readonly keyFile: string } | undefined;
}

type Start = (setting: Setting) => Promise<{
  readonly command: string[];
  readonly env: Record<string, string>;
  /** Patterns of the files that it leaves outside its folder. */
  readonly leftovers?: string[];
}>;

const versitygw: Start = async ({ folder, host, port, keys, tls }) => {
  const tools = toolFolder("versitygw");
  if (tools === undefined) throw new Error("needs Go to build versitygw");
  return {
    command: [
      ...[join(tools, "versitygw"), "--quiet", "--keep-alive"],
      ...["--port", `${urlHost(host)}:${port}`],
      ...(tls === undefined ? [] : ["--cert", tls.certFile, "--key", tls.keyFile]),
      ...["posix", "--sidecar", join(folder, "facts"), join(folder, "objects")],
    ],
    env: { ROOT_ACCESS_KEY: keys.accessKeyId, ROOT_SECRET_KEY: keys.secretAccessKey },
  };
};

const minio: Start = async ({ folder, host, port, keys }) => ({
  command: [
    ...[join(readyMade("minio"), "minio"), "server", "--quiet"],
    ...[`--address=${urlHost(host)}:${port}`, join(folder, "objects")],
  ],
  env: {
    HOME: folder,
    MINIO_ROOT_USER: keys.accessKeyId,
    MINIO_ROOT_PASSWORD: keys.secretAccessKey,
    MINIO_KMS_SECRET_KEY: `${minioKmsKey}:${Buffer.alloc(32).toString("base64")}`,
    MINIO_DOMAIN: s3Domain,
    MINIO_BROWSER: "off",
    MINIO_UPDATE: "off",
    MINIO_CALLHOME_ENABLE: "off",
  },
});

const seaweedfs: Start = async ({ folder, host, port, keys }) => {
  const credentials = [{ accessKey: keys.accessKeyId, secretKey: keys.secretAccessKey }];
  const identities = [{ name: "test", credentials, actions: ["Admin"] }];
  const config = join(folder, "facts", "s3.json");
  writeFileSync(config, JSON.stringify({ identities }));
  const parts = ["master", "volume", "filer"];
  const others = [...parts.flatMap((it) => [`${it}.port`, `${it}.port.grpc`]), "s3.port.grpc"];
  const ports = await freePorts(others.length);
  return {
    command: [
      ...[join(readyMade("seaweedfs"), "weed"), "-logtostderr", "server", "-filer", "-s3"],
      ...[`-dir=${join(folder, "objects")}`, `-ip=${host}`, `-s3.port=${port}`],
      ...others.map((flag, n) => `-${flag}=${ports[n]}`),
      ...["filer", "s3"].map((it) => `-${it}.localSocket=${join(folder, it)}.sock`),
      ...[`-s3.config=${config}`, `-s3.domainName=${s3Domain}`, "-s3.port.iceberg=0"],
      ...["-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=256"],
      ...["-volume.max=100", "-volume.minFreeSpace=0"],
    ],
    env: { HOME: folder },
    leftovers: ports.map((it) => `/tmp/seaweedfs-*-grpc-${it}.sock`),
  };
};

/** Why Ceph cannot be installed. False if it can. */
export const lacksApt = (): string | false =>
  !existsSync("/usr/bin/apt-get") && "needs Debian's packages";

/** It listens on 127.0.0.1, and a restart loses its objects. */
const ceph: Start = async ({ folder, port, keys }) => {
  const tools = toolFolder("ceph");
  if (tools === undefined) throw new Error("cannot unpack Debian's Ceph");
  const [monitorPort] = await freePorts(1);
  const script = join(root, "rigs/storage/ceph.sh");
  return {
    command: ["bash", script, tools, join(folder, "facts"), `${port}`, `${monitorPort}`, s3Domain],
    env: { ACCESS_KEY: keys.accessKeyId, SECRET_KEY: keys.secretAccessKey },
  };
};

export const s3Programs = { versitygw, minio, seaweedfs, ceph };
