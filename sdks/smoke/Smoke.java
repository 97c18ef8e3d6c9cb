import io.holdfast.sdk.ApiClient;
import io.holdfast.sdk.ApiException;
import io.holdfast.sdk.api.KeysApi;
import io.holdfast.sdk.api.ScansApi;
import io.holdfast.sdk.model.IncrementKeyRequest;
import java.io.File;
import java.nio.file.Files;
import java.util.List;

/** Tries a client of OpenAPI Generator: Smoke <url of a gateway> <token>. */
final class Smoke {
  private static void check(boolean ok, Object what) {
    if (!ok) throw new AssertionError(what);
  }

  /** Writes a value and returns its tag. */
  private static String put(KeysApi keys, String key, String ifMatch, File value) throws ApiException {
    var request =
        KeysApi.APIPutKeyRequest.newBuilder().keyspace("default").key(key).ifMatch(ifMatch).body(value).build();
    var written = keys.putKeyWithHttpInfo(request);
    check(written.getData().getRevision() > Integer.MAX_VALUE, written);
    return written.getHeaders().get("etag").get(0);
  }

  public static void main(String[] arguments) throws Exception {
    var client = new ApiClient();
    client.updateBaseUri(arguments[0]);
    client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + arguments[1]));
    var keys = new KeysApi(client);
    var file = Files.createTempFile("holdfast-smoke-", "");
    Files.write(file, new byte[] {0, -1});

    var names = List.of("java/..", "java/100%", "java/a b", "java/a/b", "java/ü?#");
    var tag = "";
    for (var name : names) tag = put(keys, name, null, file.toFile());
    var list =
        ScansApi.APIListKeysRequest.newBuilder().keyspace("default").prefix("java/").keysOnly(true).build();
    var page = new ScansApi(client).listKeys(list);
    check(page.getRows().stream().map(row -> row.getKey()).toList().equals(names), page);

    var increment =
        KeysApi.APIIncrementKeyRequest.newBuilder()
            .keyspace("default")
            .key("java/hits")
            .incrementKeyRequest(new IncrementKeyRequest().delta(1L << 40))
            .build();
    var counted = keys.incrementKey(increment);
    check(counted.getValue() == 1L << 40, counted);

    put(keys, names.get(4), tag, file.toFile());
    try {
      put(keys, names.get(4), tag, file.toFile());
      throw new AssertionError("a condition that does not hold was accepted");
    } catch (ApiException error) {
      check(error.getCode() == 412, error);
      check(error.getResponseBody().contains("HF_PRECONDITION_FAILED"), error);
    }
    Files.delete(file);
  }
}
