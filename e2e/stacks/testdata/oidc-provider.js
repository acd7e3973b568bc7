// oidc-provider with one client, whose tokens are opaque. All routes are the library's.
import Provider from "oidc-provider";

const { PORT } = process.env;
const provider = new Provider(`http://127.0.0.1:${PORT}`, {
  clients: [{
    client_id: "shop",
    client_secret: "lovelace",
    grant_types: ["client_credentials"],
    redirect_uris: [],
    response_types: [],
  }],
  features: {
    clientCredentials: { enabled: true },
    introspection: { enabled: true },
    revocation: { enabled: true },
  },
});
provider.listen(PORT, "127.0.0.1");
