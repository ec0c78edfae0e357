import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;

/**
 * Posts to the JSON gateway of each member whose address is given, and prints the statuses and bodies. By default Java's HttpClient
 * offers an upgrade to HTTP/2 in a request that has a body.
 */
void main(String[] arguments) throws Exception {
  var client = HttpClient.newHttpClient();
  for (var address : arguments[0].split(",")) {
    post(client, "http://" + address + "/v3/kv/put", "{\"key\": \"amF2YQ==\", \"value\": \"cG9zdGVk\"}");
    post(client, "http://" + address + "/v3/kv/range", "{\"key\": \"amF2YQ==\"}");
  }
}

void post(HttpClient client, String url, String body) throws Exception {
  var request = HttpRequest.newBuilder(URI.create(url)).timeout(Duration.ofSeconds(20)).POST(BodyPublishers.ofString(body)).build();
  var response = client.send(request, BodyHandlers.ofString());
  IO.println("[" + response.statusCode() + ", " + response.body().strip() + "]");
}
