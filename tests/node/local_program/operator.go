// An operator as they usually are: it uses its pod's token, stores a certificate in its own Secret,
// reads it from its volume, and serves an admission webhook and an aggregated API with it.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

const certificate, key = "/tmp/certs/tls.crt", "/tmp/certs/tls.key"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func describe() {
	fmt.Printf("args %q\n", os.Args[1:])
	fmt.Printf("greeting %q\n", os.Getenv("GREETING"))
	fmt.Printf("settings %q\n", must(os.ReadFile("/settings.yaml")))
	fmt.Printf("user %d\n", os.Getuid())
	_, err := os.Stat(os.Getenv("DATA_DIR"))
	fmt.Println("data directory:", err)
	for _, directory := range []string{"/tmp", "/tmp/certs", ""} {
		fmt.Fprintf(os.Stderr, "write %s/: %v\n", directory, os.WriteFile(directory+"/file", nil, 0o600))
	}
	fmt.Println("access /usr:", syscall.Access("/usr", 2))
}

func storeCertificate() {
	config := must(rest.InClusterConfig())
	client := must(rest.HTTPClientFor(config))
	url := config.Host + "/api/v1/namespaces/tools/secrets/certs"
	var secret map[string]any
	json.NewDecoder(must(client.Get(url)).Body).Decode(&secret)
	if secret["data"] != nil {
		return
	}
	public, private, err := cert.GenerateSelfSignedCertKey("operator.tools.svc", nil, nil)
	secret["data"] = map[string][]byte{"tls.crt": must(public, err), "tls.key": private}
	request := must(http.NewRequest("PUT", url, bytes.NewReader(must(json.Marshal(secret)))))
	request.Header.Set("Content-Type", "application/json")
	if response := must(client.Do(request)); response.StatusCode != http.StatusOK {
		panic(response.Status)
	}
}

func deny(writer http.ResponseWriter, request *http.Request) {
	var review struct{ Request struct{ UID string } }
	json.NewDecoder(request.Body).Decode(&review)
	fmt.Fprintf(writer, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response":
		{"uid": %q, "allowed": false, "status": {"message": %q}}}`, review.Request.UID, os.Getenv("GREETING"))
}

func main() {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	describe()
	storeCertificate()
	for _, err := os.Stat(key); err != nil; _, err = os.Stat(key) {
		time.Sleep(20 * time.Millisecond)
	}
	http.HandleFunc("/deny", deny)
	http.HandleFunc("/apis/tools.example.com/v1", func(writer http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(writer, `{"kind": "APIResourceList", "groupVersion": "tools.example.com/v1", "resources": []}`)
	})
	go func() { panic(http.ListenAndServeTLS("127.0.0.1:9443", certificate, key, nil)) }()
	fmt.Println("received", <-stop)
}
