//! Tries a client of OpenAPI Generator: smoke <url of a gateway> <token>.
use holdfast::apis::{configuration::Configuration, keys_api, scans_api, Error};

/// The generated client writes a space in a path as `+`.
const FORM: Option<&str> = Some("form");

#[tokio::main]
async fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let configuration = Configuration {
        base_path: arguments[1].clone(),
        bearer_access_token: Some(arguments[2].clone()),
        ..Configuration::default()
    };
    let file = std::env::temp_dir().join(format!("holdfast-smoke-{}", std::process::id()));
    std::fs::write(&file, [0, 255]).unwrap();
    let put = |key: &'static str, tag: Option<String>| {
        let (configuration, body) = (&configuration, Some(file.clone()));
        async move {
            keys_api::put_key(
                configuration, "default", key, FORM, None, None, tag.as_deref(), None, None, None, None, None, None, None,
                None, None, None, None, None, None, None, None, None, body,
            )
            .await
        }
    };
    let get = |key: &'static str| {
        keys_api::get_key(&configuration, "default", key, FORM, None, None, None, None, None, None, None, None, None)
    };
    let keys = ["rust/..", "rust/100%", "rust/a b", "rust/a+b", "rust/a/b", "rust/ü?#"];
    for key in keys {
        assert!(put(key, None).await.unwrap().revision > i32::MAX.into());
        let read = get(key).await;
        assert_eq!(read.unwrap().bytes().await.unwrap().as_ref(), [0, 255]);
    }
    let page = scans_api::list_keys(
        &configuration, "default", Some("rust/"), None, None, None, None, None, None, None, None, None, Some(true), None,
        None, None, None, None, None, None, None, None,
    )
    .await
    .unwrap();
    let listed: Vec<String> = page.rows.unwrap().into_iter().map(|row| row.key.unwrap()).collect();
    assert_eq!(listed, keys);

    let read = get(keys[0]).await;
    let tag = read.unwrap().headers()["etag"].to_str().unwrap().to_owned();
    put(keys[0], Some(tag.clone())).await.unwrap();
    match put(keys[0], Some(tag)).await {
        Err(Error::ResponseError(refused)) => {
            assert_eq!(refused.status.as_u16(), 412);
            assert!(refused.content.contains("HF_PRECONDITION_FAILED"));
        }
        _ => panic!("a condition that does not hold was accepted"),
    }
    std::fs::remove_file(file).unwrap();
}
