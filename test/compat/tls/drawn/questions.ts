// The handshakes that are tried with each case. One end is the program that is asked, and the other is Go.

import type { Program } from "./programs.ts";
import type { Ends, Files } from "./setup.ts";

interface Handshake {
  readonly server: Program;
  readonly serving: Files;
  dial(socket: string): Promise<void>;
}

export interface Question {
  readonly name: string;
  /** The same question of a member. All programs now read files as members do. */
  readonly asMember?: Question;
  handshake(asked: Program, go: Program, ends: Ends): Handshake;
}

function onlyTrusting({ trustedCaFile, host, maxVersion }: Ends["verifier"]): Files {
  return { trustedCaFile, host, maxVersion };
}

export const memberVerifiesClient: Question = {
  name: "a member verifies a client",
  handshake: (asked, go, { verifier, rawHolder }) => ({
    server: asked,
    serving: verifier,
    dial: (socket) => go.dial(socket, rawHolder),
  }),
};

const memberVerifiesServer: Question = {
  name: "a member verifies a server",
  handshake: (asked, go, { verifier, rawHolder }) => ({
    server: go,
    serving: rawHolder,
    dial: (socket) => asked.dial(socket, { ...verifier, crlFile: undefined }),
  }),
};

const libraryVerifiesServer: Question = {
  name: "the client library verifies a server",
  asMember: memberVerifiesServer,
  handshake: (asked, go, { verifier, rawHolder }) => ({
    server: go,
    serving: rawHolder,
    dial: (socket) => asked.dialAsClient(socket, onlyTrusting(verifier)),
  }),
};

const memberPresents: Question = {
  name: "a member presents the chain to a client",
  handshake: (asked, go, { verifier, holder }) => ({
    server: asked,
    serving: holder,
    dial: (socket) => go.dial(socket, onlyTrusting(verifier)),
  }),
};

const libraryPresents: Question = {
  name: "the client library presents the chain",
  asMember: memberPresents,
  handshake: (asked, go, { verifier, holder }) => ({
    server: go,
    serving: { ...verifier, crlFile: undefined, allowedCns: [], allowedHostnames: [] },
    dial: (socket) => asked.dialAsClient(socket, holder),
  }),
};

export const questions: readonly Question[] = [
  memberVerifiesClient,
  memberVerifiesServer,
  libraryVerifiesServer,
  memberPresents,
  libraryPresents,
];
