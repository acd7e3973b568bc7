// Logs users in with jsonwebtoken. With the argument "nestjs" it mints the claims of NestJS's sample.
// frameworks_test.go describes the protocol.
const jwt = require('jsonwebtoken');
const readline = require('node:readline');

readline.createInterface({ input: process.stdin }).on('line', (line) => {
  const { user, sid } = JSON.parse(line);
  const session = sid ? { sid } : {};
  const access = process.argv[2] === 'nestjs'
    ? jwt.sign({ username: `user${user}`, sub: user, ...session }, process.env.JWT_SECRET, { expiresIn: '60s' })
    : jwt.sign({ sub: String(user), ...session }, process.env.JWT_SECRET);
  console.log(JSON.stringify({ access }));
});
