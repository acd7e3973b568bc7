// Makes the key of a client with private_key_jwt, and prints its public half as Web Crypto exports it.
import { writeFileSync } from "node:fs";

const { privateKey, publicKey } = await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"]);
writeFileSync("client.jwk", JSON.stringify(await crypto.subtle.exportKey("jwk", privateKey)));
console.log(JSON.stringify({ keys: [await crypto.subtle.exportKey("jwk", publicKey)] }));
