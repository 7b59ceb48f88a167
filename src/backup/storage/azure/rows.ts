/**
 * Reads the blobs of a listing. The library needs 0.6 ms for each, which is minutes for a long locked log,
 * and its types lack `ResourceType`. It still reads the rest of the answer.
 */

import type { TokenCredential } from "@azure/identity";
import {
  ContainerClient,
  type StoragePipelineOptions,
  type StorageSharedKeyCredential,
} from "@azure/storage-blob";
import type { StoredObject } from "../../types.ts";

export interface BlobRow {
  readonly object: StoredObject;
  readonly version: string | undefined;
  readonly isCurrentVersion: boolean;
  readonly isDeleted: boolean;
}

/** The `_response` of a listing. */
export interface WithRows {
  readonly rows?: readonly BlobRow[];
}

/** Its listings have no `blobItems`. They have `rows` in their `_response` instead. */
export class RowsClient extends ContainerClient {
  constructor(
    url: string,
    credential: StorageSharedKeyCredential | TokenCredential | undefined,
    options: StoragePipelineOptions,
  ) {
    super(url, credential, options);
    this.storageClientContext.client.pipeline.addPolicy(
      {
        name: "quoinRows",
        async sendRequest(request, next) {
          const response = await next(request);
          if (response.status !== 200 || !/[?&]comp=list(&|$)/.test(request.url)) return response;
          // The library accepts XML that is cut off. Without its NextMarker, it would seem the last page.
          if (!response.bodyAsText?.trimEnd().endsWith("</EnumerationResults>")) return response;
          const rows: BlobRow[] = [];
          // The library would take white space that is left in <Blobs> for a blob.
          const bodyAsText = response.bodyAsText.replace(/\s*<Blob>.*?<\/Blob>\s*/gs, (xml) => {
            // A hierarchical namespace lists its folders too, and keeps the empty ones.
            if (field(xml, "ResourceType") !== "directory") rows.push(rowOf(xml));
            return "";
          });
          return Object.assign(response, { bodyAsText, rows });
        },
      },
      // After signing is the pipeline's position nearest to the network.
      { afterPhase: "Sign" },
    );
  }
}

function field(xml: string, name: string): string | undefined {
  const start = xml.indexOf(`<${name}>`) + name.length + 2;
  return start < name.length + 2 ? undefined : xml.slice(start, xml.indexOf("<", start));
}

function rowOf(xml: string): BlobRow {
  const [, attributes = "", text] = /<Name( [^>]*)?>([^<]+)</.exec(xml) ?? [];
  const modifiedMs = Date.parse(field(xml, "Last-Modified") ?? "");
  if (text === undefined || Number.isNaN(modifiedMs)) throw new TypeError("not a blob");
  // The service percent-encodes a name that XML cannot hold.
  const name = /Encoded="true"/i.test(attributes)
    ? decodeURIComponent(unescaped(text))
    : unescaped(text);
  const version = field(xml, "VersionId");
  return {
    object: { key: copied(name), sizeBytes: Number(field(xml, "Content-Length") ?? 0), modifiedMs },
    version: version && copied(version),
    isCurrentVersion: field(xml, "IsCurrentVersion") === "true",
    isDeleted: field(xml, "Deleted") === "true",
  };
}

const entities: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

const unescaped = (text: string): string =>
  text.replace(/&(?:#(x[\da-fA-F]+|\d+)|(\w+));/g, (whole, code?: string, name = "") =>
    code ? String.fromCodePoint(Number(`0${code}`)) : (entities[name] ?? whole),
  );

/** A slice of a string would keep the whole page in memory. */
const copied = (text: string): string => Buffer.from(text).toString();
