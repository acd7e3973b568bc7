// Reads a JSON request from stdin. Prints the tokens that jose encrypts with each key, and the plaintext of
// Rescind's own token.
const jose = require('jose')

async function main() {
  const request = JSON.parse(require('fs').readFileSync(0, 'utf8'))
  const secret = Buffer.from(request.secret)
  const tokens = []
  for (const jwk of request.keys) {
    const { d, p, q, dp, dq, qi, ...published } = jwk
    const key = await jose.importJWK(published, jwk.alg)
    const header = { alg: jwk.alg, enc: jwk.enc }
    const signed = await new jose.SignJWT({ ...request.claims, jti: jwk.kid })
      .setProtectedHeader({ alg: 'HS256' }).sign(secret)
    tokens.push(await new jose.CompactEncrypt(Buffer.from(signed)).setProtectedHeader(header).encrypt(key))
    if (jwk.alg === 'dir') { // without a signature, as Auth.js writes it
      tokens.push(await new jose.EncryptJWT({ ...request.claims, key: jwk.kid }).setProtectedHeader(header).encrypt(key))
    }
  }
  const { plaintext } = await jose.compactDecrypt(request.own, Buffer.from(request.ownKey, 'base64'))
  console.log(JSON.stringify({ tokens, decrypted: Buffer.from(plaintext).toString() }))
}

main()
