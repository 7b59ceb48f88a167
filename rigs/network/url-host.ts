// An IPv6 address stands in brackets in a URL, and without them in a socket's options.

export const urlHost = (address = ""): string => (address.includes(":") ? `[${address}]` : address);

export const socketHost = (url: URL): string => url.hostname.replace(/^\[|\]$/g, "");
