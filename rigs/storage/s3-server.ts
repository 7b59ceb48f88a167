// A real S3 server for tests: versitygw, MinIO, SeaweedFS or Ceph, on a folder of its own.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import {
  closeSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  CreateBucketCommand,
  ListBucketsCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  PutObjectLegalHoldCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { freePorts } from "../network/free-ports.ts";
import { urlHost } from "../network/url-host.ts";
import { Hopeless, NotYet, until } from "../until.ts";
import { s3Keys, s3Programs } from "./s3-programs.ts";

export interface S3ServerOptions {
  /** Default versitygw. Only that one has TLS, and objects that are plain files. */
  readonly program?: keyof typeof s3Programs;
  /** Replaces the secret key that all servers have by default. */
  readonly secretAccessKey?: string;
  /** Address it listens on; default 127.0.0.1. */
  readonly host?: string;
  /** PEM files; absent: http. */
  readonly tls?: { readonly certFile: string; readonly keyFile: string; readonly ca: string };
  /** A file system of exactly that size holds the objects, so it can be full. Needs root. */
  readonly roomBytes?: number;
}

/** One server process. Dispose it; should the test be killed, the kernel ends the server. */
export class S3Server implements AsyncDisposable {
  readonly accessKeyId = s3Keys.accessKeyId;
  readonly secretAccessKey: string;
  readonly endpoint: string;
  readonly #host: string;
  readonly #port: number;
  readonly #folder = mkdtempSync(join(tmpdir(), "quoin-s3-"));
  readonly #options: S3ServerOptions;
  /** For what an administrator does. */
  readonly client: S3Client;
  #child: ChildProcess | undefined;

  private constructor(options: S3ServerOptions, port: number) {
    this.#options = options;
    this.secretAccessKey = options.secretAccessKey ?? s3Keys.secretAccessKey;
    this.#host = options.host ?? "127.0.0.1";
    this.#port = port;
    this.endpoint = `${options.tls === undefined ? "http" : "https"}://${urlHost(this.#host)}:${port}`;
    this.client = new S3Client({
      endpoint: this.endpoint,
      region: "us-east-1",
      forcePathStyle: true,
      credentials: { accessKeyId: this.accessKeyId, secretAccessKey: this.secretAccessKey },
      requestHandler: { httpsAgent: { ...(options.tls && { ca: options.tls.ca }) } },
    });
  }

  static async start(options: S3ServerOptions = {}): Promise<S3Server> {
    const [port] = (await freePorts(1)) as [number];
    const server = new S3Server(options, port);
    try {
      for (const name of ["objects", "facts"]) mkdirSync(join(server.#folder, name));
      if (options.roomBytes !== undefined) server.#mount(options.roomBytes);
      await server.up();
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
    return server;
  }

  /** The variables from which the SDK takes its credentials. */
  get env(): { readonly AWS_ACCESS_KEY_ID: string; readonly AWS_SECRET_ACCESS_KEY: string } {
    return { AWS_ACCESS_KEY_ID: this.accessKeyId, AWS_SECRET_ACCESS_KEY: this.secretAccessKey };
  }

  /** Starts or restarts the server. Stored objects are kept. */
  async up(): Promise<void> {
    const { program = "versitygw", tls } = this.#options;
    const keys = { accessKeyId: this.accessKeyId, secretAccessKey: this.secretAccessKey };
    const setting = { folder: this.#folder, host: this.#host, port: this.#port, keys, tls };
    const { command, env, leftovers = [] } = await s3Programs[program](setting);
    const log = openSync(this.#logFile, "a");
    // The server must not outlive a killed test.
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...command], {
      env,
      stdio: ["ignore", log, log],
    });
    this.#child = child;
    child.once("exit", () => {
      for (const file of globSync(leftovers)) rmSync(file);
    });
    closeSync(log);
    const answers = async (): Promise<boolean> => {
      if (await this.client.send(new ListBucketsCommand()).catch(() => false)) return true;
      const Why = child.exitCode === null ? NotYet : Hopeless;
      throw new Why(`${program} says:\n${readFileSync(this.#logFile, "utf8")}`);
    };
    await until(`${program} to answer`, answers, 120);
  }

  /** kill -9; what was stored stays. */
  async down(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGKILL");
    await ended;
  }

  /** A bucket with Object Lock also keeps versions. */
  async createBucket(bucket: string, { objectLock = false } = {}): Promise<void> {
    const lock = objectLock && { ObjectLockEnabledForBucket: true };
    await this.client.send(new CreateBucketCommand({ Bucket: bucket, ...lock }));
  }

  /** Sets or lifts a legal hold. */
  async hold(bucket: string, key: string, isHeld: boolean): Promise<void> {
    const LegalHold = { Status: isHeld ? "ON" : "OFF" } as const;
    await this.client.send(new PutObjectLegalHoldCommand({ Bucket: bucket, Key: key, LegalHold }));
  }

  /** Stores an object as somebody else would. */
  async put(bucket: string, key: string, body: string | Uint8Array): Promise<void> {
    await this.client.send(new PutObjectCommand({ Bucket: bucket, Key: key, Body: body }));
  }

  /** Keys of all objects below the prefix, sorted. */
  async keys(bucket: string, prefix = ""): Promise<string[]> {
    const keys: string[] = [];
    let after: string | undefined;
    do {
      const page = await this.client.send(
        new ListObjectsV2Command({ Bucket: bucket, Prefix: prefix, ...at(after) }),
      );
      for (const { Key } of page.Contents ?? []) keys.push(Key ?? "");
      after = page.NextContinuationToken;
    } while (after !== undefined);
    return keys;
  }

  /** Keys of unfinished multipart uploads. */
  async uploads(bucket: string): Promise<string[]> {
    const found = await this.client.send(new ListMultipartUploadsCommand({ Bucket: bucket }));
    return (found.Uploads ?? []).map(({ Key }) => Key ?? "");
  }

  /** The file that holds an object, for tests that damage it. */
  fileOf(bucket: string, key: string): string {
    return join(this.#objects, bucket, key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.destroy();
    await this.down();
    if (this.#options.roomBytes !== undefined) {
      try {
        execFileSync("umount", [this.#objects], { stdio: "ignore" });
      } catch {
        // It was not mounted.
      }
    }
    rmSync(this.#folder, { recursive: true, force: true });
  }

  get #objects(): string {
    return join(this.#folder, "objects");
  }

  get #logFile(): string {
    return join(this.#folder, "log");
  }

  #mount(bytes: number): void {
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=${bytes}`, "quoin-s3", this.#objects]);
  }
}

const at = (token: string | undefined) => (token === undefined ? {} : { ContinuationToken: token });
